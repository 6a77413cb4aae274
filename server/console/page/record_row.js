// One record as a line that unfolds into its key, value and headers, each as JSON, text or hex.

import { fromBase64, hexDump, printableText, toHex, toText } from "./bytes.js";
import { button, h, muted, show } from "./dom.js";
import { count, dateTime, size } from "./format.js";
import { isJsonTree, jsonTree } from "./json_tree.js";

const PREVIEW_CHARACTERS = 200;
const MAX_SHOWN_BYTES = 256 << 10;
const MAX_SHOWN_HEADERS = 100;

function preview(base64, absent) {
  if (!base64) return h("i", { class: "muted" }, base64 === undefined ? absent : "empty");
  const bytes = fromBase64(base64);
  const text = printableText(bytes)?.slice(0, PREVIEW_CHARACTERS);
  return h("code", {}, text ?? [muted("hex "), toHex(bytes.subarray(0, PREVIEW_CHARACTERS / 3))]);
}

function part(title, base64, absent) {
  if (!base64) return h("div", { class: "part" }, h("div", {}, title), preview(base64, absent));
  const whole = fromBase64(base64);
  const bytes = whole.subarray(0, MAX_SHOWN_BYTES);
  const isCut = bytes.length < whole.length;
  const text = printableText(whole);
  const formats = {
    ...(!isCut && text !== null && isJsonTree(text) && { JSON: () => jsonTree(text) }),
    Text: () => h("pre", {}, toText(bytes)),
    Hex: () => h("pre", {}, hexDump(bytes)),
  };
  const body = h("div", { class: "card" });
  const buttons = h("div", { class: "bar" });
  function choose(chosen) {
    body.replaceChildren(formats[chosen]());
    show(
      buttons,
      Object.keys(formats).map((name) => button(name, () => choose(name), { "aria-pressed": String(name === chosen) })),
    );
  }
  choose(text === null ? "Hex" : Object.keys(formats)[0]);
  const length = h("small", {}, isCut && `the first ${size(bytes.length)} of `, size(whole.length));
  return h("div", { class: "part" }, h("div", {}, title, length), body, buttons);
}

function partsOf({ key, value, headers }) {
  const parts = [part("Key", key, "none"), part("Value", value, "tombstone")];
  for (const header of headers.slice(0, MAX_SHOWN_HEADERS)) {
    parts.push(part(["Header ", h("code", {}, header.key)], header.value, "none"));
  }
  const omitted = headers.length - MAX_SHOWN_HEADERS;
  if (omitted > 0) parts.push(h("div", { class: "part muted" }, `${count(omitted)} more headers`));
  return parts;
}

const number = (text) => h("span", { class: "number" }, text);

export function recordHeading() {
  return h(
    "div",
    { class: "record-row head" },
    number("Partition"),
    number("Offset"),
    ["Local time", "Key", "Value"].map((title) => h("span", {}, title)),
  );
}

export function recordRow(record) {
  const row = h(
    "details",
    { class: "record" },
    h(
      "summary",
      { class: "record-row" },
      number(record.partition),
      number(record.offset),
      h("code", { class: "muted" }, dateTime(record.timestamp_ms)),
      preview(record.key, "none"),
      preview(record.value, "tombstone"),
    ),
  );
  row.addEventListener("toggle", () => row.append(...partsOf(record)), { once: true });
  return row;
}
