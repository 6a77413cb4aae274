// Building and updating elements. Strings always become text nodes: nothing in the console parses markup.

const SVG_TAGS = new Set(["svg", "polyline", "polygon"]);

const isPresent = (value) => value !== undefined && value !== null && value !== false;

/** An element. Attributes that are functions become handlers; undefined, null and false are left out. */
export function h(tag, attributes = {}, ...children) {
  const element = SVG_TAGS.has(tag)
    ? document.createElementNS("http://www.w3.org/2000/svg", tag)
    : document.createElement(tag);
  for (const [name, value] of Object.entries(attributes)) {
    if (typeof value === "function") element[name] = value;
    else if (isPresent(value)) element.setAttribute(name, value);
  }
  element.append(...children.flat(Infinity).filter(isPresent));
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

export const button = (text, onclick, attributes) => h("button", { type: "button", onclick, ...attributes }, text);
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
