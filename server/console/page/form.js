// Form fields, and the dialog through which every change is made.

import { button, h, show } from "./dom.js";
import { dateTime } from "./format.js";
import { refreshNow } from "./refresh.js";

const TOAST_MS = 8000;

const labelled = (label, control, hint) => h("label", {}, h("span", {}, label), control, hint && h("small", {}, hint));

export function input(label, name, { hint, ...attributes } = {}) {
  return labelled(label, h("input", { name, autocomplete: "off", spellcheck: "false", ...attributes }), hint);
}

export const numberInput = (label, name, options) => input(label, name, { type: "number", required: true, ...options });

/** In the browser's time zone; an hour ago by default. */
export function timeInput(name, ms = Date.now() - 3_600_000) {
  return input("Local time", name, {
    type: "datetime-local",
    step: 1,
    required: true,
    value: dateTime(ms).slice(0, 19),
  });
}

export function textArea(label, name, { hint, ...attributes } = {}) {
  return labelled(label, h("textarea", { name, spellcheck: "false", ...attributes }), hint);
}

/** `choices`: [value, text] pairs. */
export function select(label, name, choices, chosen) {
  const options = choices.map(([value, text]) => h("option", { value, selected: String(value) === chosen }, text));
  return labelled(label, h("select", { name }, options));
}

/** Makes `field` a part of the form only while the select `choice` has one of `values`. */
export function onlyFor(choice, values, field) {
  const update = () => {
    field.hidden = field.control.disabled = !values.includes(choice.control.value);
  };
  choice.addEventListener("change", update);
  update();
  return field;
}

export const valuesOf = (form) => Object.fromEntries(new FormData(form));

/** Lines of name=value as [name, value] pairs. */
export function parsePairs(text) {
  return text
    .split(/\r?\n/)
    .filter((line) => line.trim())
    .map((line) => {
      const at = line.indexOf("=");
      if (at < 1) throw new Error(`Write "${line}" as name=value.`);
      return [line.slice(0, at).trim(), line.slice(at + 1)];
    });
}

let toastTimer;

function toast(text) {
  const element = document.getElementById("toast");
  show(element, text);
  clearTimeout(toastTimer);
  toastTimer = setTimeout(() => element.replaceChildren(), TOAST_MS);
}

/**
 * `submit(values)` makes the change and resolves to a sentence that confirms it. If it fails, the dialog stays open
 * with the reason and all that was typed.
 */
export function openDialog({ title, text, fields, action, danger, submit }) {
  const error = h("p", { class: "error", role: "alert" });
  const confirm = h("button", { class: danger ? "danger" : "primary" }, action);
  const onsubmit = async (event) => {
    event.preventDefault();
    if (confirm.hasAttribute("aria-disabled")) return; // a second Enter must not produce a second record
    confirm.setAttribute("aria-disabled", true);
    error.textContent = "";
    try {
      toast(await submit(valuesOf(event.target)));
      dialog.close();
    } catch (failure) {
      if (dialog.open) show(error, failure.message);
      else toast(failure.message);
    }
    confirm.removeAttribute("aria-disabled");
    refreshNow();
  };
  const dialog = h(
    "dialog",
    { "aria-label": title, onclose: () => dialog.remove() },
    h(
      "form",
      { onsubmit },
      h("h2", {}, title),
      h("p", { class: "muted" }, text),
      fields,
      error,
      h(
        "div",
        { class: "bar" },
        h("span", { class: "grow" }),
        button("Cancel", () => dialog.close()),
        confirm,
      ),
    ),
  );
  document.body.append(dialog);
  dialog.showModal();
}
