// Keys, values and headers are bytes: conversions between them and base64, text and hex.

const strictUtf8 = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });
const lenientUtf8 = new TextDecoder("utf-8");
const MAX_ARGUMENTS = 8192; // of one call
const CONTROL_CHARACTER = /[\x00-\x08\x0b\x0c\x0e-\x1f\x7f]/;

export function fromBase64(base64) {
  const binary = atob(base64);
  const bytes = new Uint8Array(binary.length);
  for (let i = 0; i < binary.length; i++) bytes[i] = binary.charCodeAt(i);
  return bytes;
}

export function toBase64(bytes) {
  let binary = "";
  for (let at = 0; at < bytes.length; at += MAX_ARGUMENTS)
    binary += String.fromCharCode.apply(null, bytes.subarray(at, at + MAX_ARGUMENTS));
  return btoa(binary);
}

export const fromText = (text) => new TextEncoder().encode(text);

/** Bytes that are not UTF-8 become replacement characters. */
export const toText = (bytes) => lenientUtf8.decode(bytes);

/** The text, or null if the bytes are not UTF-8. */
export function utf8Text(bytes) {
  try {
    return strictUtf8.decode(bytes);
  } catch {
    return null;
  }
}

/** The text, or null if the bytes are not printable UTF-8. */
export function printableText(bytes) {
  const text = utf8Text(bytes);
  return text === null || CONTROL_CHARACTER.test(text) ? null : text;
}

export function fromHex(text) {
  const digits = text.replace(/\s/g, "");
  if (digits.length % 2 || /[^0-9a-f]/i.test(digits))
    throw new Error("Write hex as pairs of digits, such as 00 ff 1a.");
  return Uint8Array.from(digits.match(/../g) ?? [], (pair) => parseInt(pair, 16));
}

export const toHex = (bytes) => Array.from(bytes, (byte) => byte.toString(16).padStart(2, "0")).join(" ");

/** Sixteen bytes a line: position, hex, ASCII. */
export function hexDump(bytes) {
  const lines = [];
  for (let at = 0; at < bytes.length; at += 16) {
    const line = bytes.subarray(at, at + 16);
    const ascii = String.fromCharCode(...line).replace(/[^ -~]/g, ".");
    lines.push(`${at.toString(16).padStart(6, "0")}  ${toHex(line).padEnd(47)}  ${ascii}`);
  }
  return lines.join("\n");
}
