// JSON as a tree that folds. It is built from the text's own tokens, because JSON.parse would round large numbers,
// reorder keys and drop repeated ones, and so show a record that was never written.

import { h, muted } from "./dom.js";
import { plural } from "./format.js";

const MAX_DEPTH = 64;
const MAX_TOKENS = 20_000;
const OPEN_DEPTH = 4;

const tokensOf = (text) => text.match(/"(?:[^"\\]|\\.)*"|[{}[\]]|[^\s"{}[\],:]+/g);
const opens = (token) => token === "{" || token === "[";
const closes = (token) => token === "}" || token === "]";

/** Whether `text` is a JSON object or array that is small enough for a tree. */
export function isJsonTree(text) {
  try {
    JSON.parse(text);
  } catch {
    return false;
  }
  const tokens = tokensOf(text);
  let depth = 0;
  for (const token of tokens) {
    if (opens(token) && ++depth > MAX_DEPTH) return false;
    if (closes(token)) depth--;
  }
  return opens(tokens[0]) && tokens.length <= MAX_TOKENS;
}

/** Requires isJsonTree(text). What `search` finds is marked, and its branches are open. */
export function jsonTree(text, search) {
  const tokens = tokensOf(text).reverse();
  const unescaped = (token) => search.marked(JSON.stringify(JSON.parse(token)));
  function value(label, depth) {
    const token = tokens.pop();
    if (token.startsWith('"')) return h("div", {}, label, h("span", { class: "good" }, unescaped(token)));
    if (!opens(token)) return h("div", {}, label, h("span", { class: "notice" }, search.marked(token)));
    const isObject = token === "{";
    const children = [];
    while (!closes(tokens.at(-1))) children.push(value(isObject && [unescaped(tokens.pop()), ": "], depth + 1));
    const closing = tokens.pop();
    if (children.length === 0) return h("div", {}, label, token + closing);
    return h(
      "details",
      { open: depth < OPEN_DEPTH || children.some((child) => child.querySelector("mark")) },
      h("summary", {}, label, muted(token + plural(children.length, isObject ? "field" : "item") + closing)),
      h("div", {}, children),
    );
  }
  return h("div", { class: "json" }, value(null, 0));
}
