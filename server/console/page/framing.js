// What the first bytes of a key or value say about it. A schema registry's serializers write a zero, the schema's id in
// four bytes, and for Protobuf which message of the schema follows.

import { fromBase64, printableText } from "./bytes.js";

export const FRAME_BYTES = 5;
const MAX_NESTING = 32;
const WIRE_TYPES = [0, 1, 2, 5]; // all but groups

const headOf = (base64) => fromBase64(base64.slice(0, 8));

/** The schema's id, or undefined. No registry gives out 0, with which small 64-bit numbers would begin. */
export function schemaIdOf(base64) {
  const head = headOf(base64);
  if (head.length < FRAME_BYTES || head[0] !== 0) return undefined;
  const id = new DataView(head.buffer).getInt32(1);
  return id > 0 ? id : undefined;
}

/** Whether the bytes are no text and begin as a Protobuf message does. */
export function mayBeProtobuf(base64) {
  const [tag] = headOf(base64);
  return tag >= 8 && WIRE_TYPES.includes(tag & 7) && printableText(fromBase64(base64)) === null;
}

/** Splits what follows the frame into {message, payload}: the indexes that lead to its type. Undefined if it cannot. */
export function splitProtobuf(bytes) {
  let at = 0;
  function zigzag() {
    for (let number = 0, shift = 0; shift < 28 && at < bytes.length; shift += 7) {
      number |= (bytes[at] & 0x7f) << shift;
      if (bytes[at++] < 0x80) return number & 1 ? NaN : number >> 1;
    }
    return NaN;
  }
  const count = zigzag();
  if (!(count <= MAX_NESTING)) return undefined;
  const message = count === 0 ? [0] : Array.from({ length: count }, zigzag);
  return message.some(Number.isNaN) ? undefined : { message, payload: bytes.subarray(at) };
}
