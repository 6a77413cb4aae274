// One record as a line that unfolds into its key, value and headers, each as JSON, text or hex. The line shows the
// text around what was searched for. A `reading` is what RecordDecoder has made of a key or value.

import { fromBase64, hexDump, printableText, toHex, toText } from "./bytes.js";
import { badge, button, h, muted, show } from "./dom.js";
import { downloadPart, downloadRecord } from "./download.js";
import { count, dateTime, size } from "./format.js";
import { isJsonTree, jsonTree } from "./json_tree.js";

const PREVIEW_CHARACTERS = 200;
// Characters before a match: so few that it is in view in a narrow column.
const BEFORE_IN_KEY = 4;
const BEFORE_IN_VALUE = 30;
const MAX_SHOWN_BYTES = 256 << 10;
const MAX_SHOWN_HEADERS = 100;
const MAX_SHOWN_NAME_BYTES = 64;

function preview(base64, absent, reading) {
  if (!base64) return h("i", { class: "muted" }, base64 === undefined ? absent : "empty");
  if (reading?.json)
    return h("code", {}, reading.isGuess && muted("protobuf? "), reading.json.slice(0, PREVIEW_CHARACTERS));
  const bytes = fromBase64(base64);
  const text = printableText(bytes)?.slice(0, PREVIEW_CHARACTERS);
  return h("code", {}, text ?? [muted("hex "), toHex(bytes.subarray(0, PREVIEW_CHARACTERS / 3))]);
}

function excerpt(base64, search, before, reading) {
  const text = search.matchingText(base64, reading);
  return text && h("code", {}, search.excerpt(text, before, PREVIEW_CHARACTERS));
}

/** Of a match that is in a header only; it takes the place of the value. */
function headerExcerpt(record, search) {
  const header = !search.matchingText(record.key, record.readings.key) && search.matchingHeader(record);
  if (!header) return undefined;
  const name = search.isIn(header.key)
    ? search.excerpt(header.key, BEFORE_IN_VALUE, PREVIEW_CHARACTERS)
    : header.key.slice(0, BEFORE_IN_VALUE);
  const value = excerpt(header.value, search, BEFORE_IN_KEY) ?? preview(header.value, "none");
  return h("code", {}, muted("header "), name, ": ", value);
}

function decodedView(json, search) {
  if (json.length <= MAX_SHOWN_BYTES && isJsonTree(json)) return jsonTree(json, search);
  const omitted = json.length - MAX_SHOWN_BYTES;
  return h(
    "pre",
    {},
    search.marked(json.slice(0, MAX_SHOWN_BYTES)),
    omitted > 0 && muted(` and ${count(omitted)} more characters`),
  );
}

function part(title, base64, absent, search, reading = {}) {
  if (!base64) return h("div", { class: "part" }, h("div", {}, title), preview(base64, absent));
  const whole = fromBase64(base64);
  const bytes = whole.subarray(0, MAX_SHOWN_BYTES);
  const isCut = bytes.length < whole.length;
  const text = printableText(whole);
  const formats = {
    ...(!isCut && text !== null && isJsonTree(text) && { JSON: () => jsonTree(text, search) }),
    ...(reading.json && { JSON: () => decodedView(reading.json, search) }),
    Text: () => h("pre", {}, search.marked(toText(bytes))),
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
  choose(text === null && !reading.json && !search.matchingText(base64) ? "Hex" : Object.keys(formats)[0]);
  const length = h("small", {}, isCut && `the first ${size(bytes.length)} of `, size(whole.length));
  const remark = (tone, sentence) => h("p", { class: tone }, sentence);
  const remarks = [remark("muted", reading.label), remark("muted", reading.hint), remark("warning", reading.note)];
  return h("div", { class: "part" }, h("div", {}, title, length), h("div", {}, body, remarks), buttons);
}

/** In a name that is not UTF-8 the node has replaced bytes, and sends the exact ones beside it. */
function headerTitle({ key, raw_key }, search) {
  const bytes = raw_key && fromBase64(raw_key);
  const hex =
    bytes && toHex(bytes.subarray(0, MAX_SHOWN_NAME_BYTES)) + (bytes.length > MAX_SHOWN_NAME_BYTES ? " …" : "");
  return ["Header ", h("code", {}, search.marked(key)), hex ? h("small", {}, `name in hex: ${hex}`) : undefined];
}

function downloads(record) {
  const buttons = [
    button("Record as JSON", () => downloadRecord(record), { title: "As jangada produce --json reads it" }),
    record.key && button("Key", () => downloadPart(record, "key"), { "aria-label": "Download the key" }),
    record.value && button("Value", () => downloadPart(record, "value"), { "aria-label": "Download the value" }),
  ];
  return h("div", { class: "part" }, h("div", {}, "Download"), h("div", { class: "bar" }, buttons));
}

function partsOf(record, search) {
  const { key, value, headers, readings } = record;
  const parts = [
    part("Key", key, "none", search, readings.key),
    part("Value", value, "tombstone", search, readings.value),
  ];
  for (const header of headers.slice(0, MAX_SHOWN_HEADERS)) {
    parts.push(part(headerTitle(header, search), header.value, "none", search));
  }
  const omitted = headers.length - MAX_SHOWN_HEADERS;
  if (omitted > 0) parts.push(h("div", { class: "part muted" }, `${count(omitted)} more headers`));
  return [...parts, downloads(record)];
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

/** Marks a record that readers of committed records do not get. */
function withOutcome({ isAborted, isHeldBack }, value) {
  if (!isAborted && !isHeldBack) return value;
  const [tone, text, title] = isAborted
    ? ["critical", "aborted", "Its transaction was aborted"]
    : ["warning", "held back", "When it was read, it was in an open transaction or behind one"];
  return h("span", { title }, badge(tone, text), " ", value);
}

function placeholderRow(record) {
  const { partition, offset, excess } = record;
  const text = `${excess}: too large for the console; read it with jangada consume`;
  const why = withOutcome(record, h("i", { class: "muted" }, text));
  const line = h("summary", { class: "record-row" }, number(partition), number(offset), h("span"), h("span"), why);
  return h("details", { class: "record" }, line);
}

/** `search`: the Search that found it. */
export function recordRow(record, search) {
  if (record.excess) return placeholderRow(record);
  const { key, value, readings } = record;
  const valueLine =
    excerpt(value, search, BEFORE_IN_VALUE, readings.value) ??
    headerExcerpt(record, search) ??
    preview(value, "tombstone", readings.value);
  const row = h(
    "details",
    { class: "record" },
    h(
      "summary",
      { class: "record-row" },
      number(record.partition),
      number(record.offset),
      h("code", { class: "muted" }, dateTime(record.timestamp_ms)),
      excerpt(key, search, BEFORE_IN_KEY, readings.key) ?? preview(key, "none", readings.key),
      withOutcome(record, valueLine),
    ),
  );
  row.addEventListener("toggle", () => row.append(...partsOf(record, search)), { once: true });
  return row;
}
