// Saving a record, or one part of it, as a file.

import { fromBase64, utf8Text } from "./bytes.js";
import { h } from "./dom.js";

const KEPT_MS = 60_000; // for the browser to read what it saves

const nameOf = ({ topic, partition, offset }) => `${topic}-${partition}-${offset}`;

function save(name, content) {
  const href = URL.createObjectURL(new Blob([content], { type: "application/octet-stream" }));
  h("a", { href, download: name }).click();
  setTimeout(() => URL.revokeObjectURL(href), KEPT_MS);
}

/** {name: text}, or {name_base64: ...} for bytes that are not UTF-8. */
function field(name, base64) {
  if (base64 === undefined) return { [name]: null };
  const text = utf8Text(fromBase64(base64));
  return text === null ? { [`${name}_base64`]: base64 } : { [name]: text };
}

/** As a line of `jangada consume -o json`, which `jangada produce --json` reads. */
export function downloadRecord(record) {
  const { topic, partition, offset, timestamp_ms } = record;
  const headers = record.headers.map(({ key, raw_key, value }) => ({
    name: key,
    ...(raw_key && { name_base64: raw_key }),
    ...field("value", value),
  }));
  const rest = JSON.stringify({ ...field("key", record.key), ...field("value", record.value), headers });
  // The 64-bit numbers are written from their digits, which Number would round.
  const place = `"topic":${JSON.stringify(topic)},"partition":${partition},"offset":${offset}`;
  save(`${nameOf(record)}.json`, `{${place},"timestamp_ms":${timestamp_ms},${rest.slice(1)}\n`);
}

/** `part`: "key" or "value", byte for byte. */
export const downloadPart = (record, part) => save(`${nameOf(record)}.${part}`, fromBase64(record[part]));
