/**
 * How inputs and outputs travel: as JSON, or, if they are bytes, as they are after a byte of 0, with which no JSON begins.
 */
import { isUtf8 } from 'node:buffer';
import { isUint8Array } from 'node:util/types';
import { parseReference } from './value-reference.ts';

const RAW = 0;
const NOTHING = Buffer.from('null');

export function encodeValue(value: unknown): Uint8Array<ArrayBuffer> {
  if (isUint8Array(value)) {
    const bytes = new Uint8Array(value.length + 1);
    bytes.set(value, 1);
    return bytes;
  }
  const json = JSON.stringify(value) as string | undefined;
  // Eight times as fast as a TextEncoder.
  return json === undefined ? NOTHING : Buffer.from(json);
}

export function decodeValue(bytes: Uint8Array): unknown {
  if (bytes[0] !== RAW) return JSON.parse(asBuffer(bytes).toString());
  // What comes from the client is a Buffer, which does some things otherwise.
  return new Uint8Array(bytes.buffer, bytes.byteOffset + 1, bytes.length - 1);
}

/** What people and programs write is mostly text, but need not be. */
export function textOrBytes(bytes: Uint8Array): string | Uint8Array {
  return isUtf8(bytes) ? asBuffer(bytes).toString() : new Uint8Array(bytes);
}

function asBuffer(bytes: Uint8Array): Buffer {
  return bytes instanceof Buffer ? bytes : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
}

/** For people, who need not see all of a large one: of that only its size. */
export function shownValue(bytes: Uint8Array): unknown {
  const reference = parseReference(bytes);
  return reference === undefined ? decodeValue(bytes) : { bytes: reference.bytes };
}
