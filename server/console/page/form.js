// Form fields, and the dialog through which every change is made.

import { button, h, prose, show } from "./dom.js";
import { dateTime } from "./format.js";
import { refreshNow } from "./refresh.js";

const TOAST_MS = 8000;
const SAME_SPOT_PIXELS = 10;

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

let lastClick; // also that of Enter on a button
addEventListener("click", (event) => (lastClick = event), { capture: true });

const submitting = new Map(); // the dialogs whose submit() is under way, each with its view's check
let checkOfView = () => undefined;

/** `make()` is called when a dialog opens. It may return a function like the dialog's own `check`. */
export function checkDialogsWith(make) {
  checkOfView = make;
}

export function closeDialogs() {
  for (const dialog of document.querySelectorAll("dialog")) dialog.close();
}

/** A click opens one dialog. Otherwise a dialog is the next step of another, which must not have been cancelled. */
function mayOpen(previous) {
  if (lastClick?.eventPhase) return !previous && lastClick.detail < 2; // the click is being handled
  return previous ? submitting.has(previous) : submitting.size === 0;
}

/** The button may have appeared under the pointer, so a second click at the same spot does not press it. */
function ignoreSecondClick(confirm) {
  let first = lastClick;
  confirm.onclick = (click) => {
    const isSameSpot = first?.detail && Math.hypot(click.x - first.x, click.y - first.y) < SAME_SPOT_PIXELS;
    if (click.detail > 1 || (click.detail && isSameSpot)) click.preventDefault();
    first = undefined;
  };
}

/**
 * `submit(values, signal)` makes the change and resolves to a sentence that confirms it. If it fails, the dialog stays
 * open with the reason and all that was typed. `signal` is aborted when the dialog closes.
 * `check(values)` runs before, and rejects if what the dialog has shown is no longer true.
 * `next(values)` is the address to go to afterwards, unless the user has left meanwhile.
 */
export function openDialog({ title, text, fields, action, danger, check, submit, next }) {
  const previous = document.querySelector("dialog[open]");
  if (!mayOpen(previous)) return;
  const checkView = previous ? submitting.get(previous) : checkOfView();
  const closed = new AbortController();
  const error = h("p", { class: "error", role: "alert" });
  const confirm = h("button", { class: danger ? "danger" : "primary" }, action);
  ignoreSecondClick(confirm);
  const onsubmit = async (event) => {
    event.preventDefault();
    if (submitting.has(dialog)) return; // a second Enter must not produce a second record
    submitting.set(dialog, checkView);
    confirm.setAttribute("aria-disabled", true);
    error.textContent = "";
    const values = valuesOf(event.target);
    try {
      await Promise.all([checkView?.(), check?.(values)]);
      if (dialog.open) toast(await submit(values, closed.signal));
      if (dialog.open && next) location.hash = next(values);
      dialog.close();
    } catch (failure) {
      if (dialog.open) show(error, prose(failure.message));
      else if (failure.name !== "AbortError") toast(prose(failure.message));
    }
    submitting.delete(dialog);
    confirm.removeAttribute("aria-disabled");
    refreshNow();
  };
  const onclose = () => {
    closed.abort();
    dialog.remove();
  };
  const onkeydown = (event) => {
    if (event.key === "Enter" && event.repeat) event.preventDefault(); // it is still held from opening the dialog
  };
  const cancel = button("Cancel", () => dialog.close());
  const buttons = h("div", { class: "bar" }, h("span", { class: "grow" }), cancel, confirm);
  const dialog = h(
    "dialog",
    { "aria-label": title, onclose, onkeydown },
    h("form", { onsubmit }, h("h2", {}, title), h("p", { class: "muted" }, text), fields, error, buttons),
  );
  document.body.append(dialog);
  dialog.showModal();
}
