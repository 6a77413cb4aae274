// Building and updating elements. Strings always become text nodes: nothing in the console parses markup. Characters
// that change the direction of text are shown by their code points, so that no name or value passes for another.

import { may } from "./rights.js";

const SVG_TAGS = new Set(["svg", "polyline", "polygon"]);

const DIRECTION_CONTROLS = /\p{Bidi_Control}+/gu;
const MAX_MARKED_CONTROLS = 1000; // runs in one text; later ones are spelled out without an element

const isPresent = (value) => value !== undefined && value !== null && value !== false;
const codePoint = (character) => `<U+${character.codePointAt(0).toString(16).toUpperCase().padStart(4, "0")}>`;
const spelledOut = (text) => text.replace(DIRECTION_CONTROLS, (run) => Array.from(run, codePoint).join(""));

function withVisibleControls(child) {
  if (typeof child !== "string") return child;
  const pieces = [];
  let end = 0;
  for (const { 0: run, index } of child.matchAll(DIRECTION_CONTROLS)) {
    if (pieces.length === 2 * MAX_MARKED_CONTROLS) break;
    const title = "An invisible character that changes the direction of text";
    pieces.push(child.slice(end, index), h("span", { class: "control", title }, spelledOut(run)));
    end = index + run.length;
  }
  return end === 0 ? child : h("span", {}, pieces, spelledOut(child.slice(end)));
}

/** An element. Attributes that are functions become handlers; undefined, null and false are left out. */
export function h(tag, attributes = {}, ...children) {
  const element = SVG_TAGS.has(tag)
    ? document.createElementNS("http://www.w3.org/2000/svg", tag)
    : document.createElement(tag);
  for (const [name, value] of Object.entries(attributes)) {
    if (typeof value === "function") element[name] = value;
    else if (isPresent(value)) element.setAttribute(name, name === "title" ? spelledOut(String(value)) : value);
  }
  element.append(...children.flat(Infinity).filter(isPresent).map(withVisibleControls));
  return element;
}

/**
 * Makes the contents of `parent` equal to `children` by changing only what differs, so that a refresh keeps the
 * keyboard's focus and selected text. For elements with no state but their attributes and onclick.
 */
export function show(parent, ...children) {
  patchChildren(parent, h("div", {}, children));
}

function patchChildren(parent, model) {
  const existing = [...parent.childNodes];
  const wanted = [...model.childNodes];
  wanted.forEach((node, i) => (existing[i] ? patch(existing[i], node) : parent.append(node)));
  existing.slice(wanted.length).forEach((node) => node.remove());
}

function patch(node, model) {
  if (node.nodeName !== model.nodeName) {
    node.replaceWith(model);
  } else if (node instanceof Text) {
    if (node.data !== model.data) node.data = model.data;
  } else {
    for (const name of node.getAttributeNames()) if (!model.hasAttribute(name)) node.removeAttribute(name);
    for (const { name, value } of model.attributes)
      if (node.getAttribute(name) !== value) node.setAttribute(name, value);
    node.onclick = model.onclick;
    patchChildren(node, model);
  }
}

/** `needs`: the call that it leads to, such as "Admin/DeleteTopic". It is hidden from a user who may not make that. */
export function button(text, onclick, { needs, ...attributes } = {}) {
  return h("button", { type: "button", onclick, "data-needs": needs, hidden: !may(needs), ...attributes }, text);
}

/** Backticks in quotes or inside a word belong to a name that a user has chosen. */
const QUOTED_OR_CODE = /("[^"]*"|(?<![^\s(])`[^`]+`)/;

/** A node's sentences, which have commands and names between backticks. Never for the contents of records. */
export const prose = (text) =>
  text &&
  text
    .split(QUOTED_OR_CODE)
    .map((part, i) => (i % 2 && part.startsWith("`") ? h("code", {}, part.slice(1, -1)) : part || null));

export const muted = (text) => h("span", { class: "muted" }, text);

/** `tone`: good, notice, warning, critical or muted. */
export const badge = (tone, text) => h("span", { class: `badge ${tone}` }, text);

/** The address of a view: route("topics", name, "settings"). */
export const route = (...parts) => `#/${parts.map(encodeURIComponent).join("/")}`;
export const link = (section, name) => h("a", { href: route(section, name) }, name);

export function titleBar(title, subtitle, ...buttons) {
  return h(
    "div",
    { class: "bar" },
    h("h1", { tabindex: -1 }, title),
    h("span", { class: "muted grow" }, subtitle),
    buttons,
  );
}
