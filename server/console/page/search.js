// Search: finds a text in records, ignoring case, and marks it. JSON is searched as it is written and as it reads, so
// José is found in "Jos\u00e9". A key or value that was decoded is searched as its JSON, and as its bytes.

import { fromBase64, toText } from "./bytes.js";
import { h } from "./dom.js";

const MAX_MARKS = 1000; // in one text
const JSON_ESCAPE = /\\(?:u[0-9a-fA-F]{4}|["\\/bfnrt])/g;

/** Also for JSON that is only a part of the text, as in a line of a log. */
const unescaped = (text) => text.replace(JSON_ESCAPE, (escape) => JSON.parse(`"${escape}"`));

/** Blanks are optional around JSON's punctuation. Elsewhere one stands for any number, as the page prints them. */
function patternOf(text) {
  const pieces = text.split(/\s*([{}[\]:,])\s*/).filter(Boolean);
  const literal = (piece) => piece.replace(/[\\^$.*+?()[\]{}|/]/g, "\\$&").replace(/\s+/g, "\\s+");
  return new RegExp(pieces.map(literal).join("\\s*"), "giu");
}

export class Search {
  #pattern;

  /** Blanks around `text` do not count. An empty one matches every record and marks nothing. */
  constructor(text) {
    this.#pattern = text.trim() ? patternOf(text.trim()) : null;
  }

  isIn(text) {
    return Boolean(this.#pattern) && text.search(this.#pattern) >= 0;
  }

  get isEmpty() {
    return !this.#pattern;
  }

  /** The text of these bytes that holds the match, or undefined. `reading`: from RecordDecoder. */
  matchingText(base64, reading) {
    if (!this.#pattern || !base64) return undefined;
    return this.#matchingForm(reading?.json ?? "") ?? this.#matchingForm(toText(fromBase64(base64)));
  }

  #matchingForm(text) {
    if (this.isIn(text)) return text;
    if (!text.includes("\\") || !text.includes('"')) return undefined;
    return [unescaped(text)].find((decoded) => this.isIn(decoded));
  }

  matchingHeader({ headers }) {
    return headers.find(({ key, value }) => this.isIn(key) || this.matchingText(value));
  }

  matches(record) {
    const isInPart = (part) => this.matchingText(record[part], record.readings?.[part]);
    return Boolean(!this.#pattern || isInPart("key") || isInPart("value") || this.matchingHeader(record));
  }

  /** The text, with each match in a <mark>. */
  marked(text) {
    const pieces = [];
    let end = 0;
    for (const match of this.#pattern ? text.matchAll(this.#pattern) : []) {
      if (pieces.length === MAX_MARKS) break;
      pieces.push([text.slice(end, match.index), h("mark", {}, match[0])]);
      end = match.index + match[0].length;
    }
    return [pieces, text.slice(end)];
  }

  /** Up to `length` characters from shortly before the first match, marked. Requires isIn(text). */
  excerpt(text, before, length) {
    const start = Math.max(0, text.search(this.#pattern) - before);
    return [start > 0 && "…", this.marked(text.slice(start, start + length)), start + length < text.length && "…"];
  }
}
