// Changes that the node may warn of (preview.proto). The page has no rules or estimates of its own.

import { call } from "./api.js";
import { h } from "./dom.js";
import { input, openDialog } from "./form.js";

async function warningsOf(method, change, worst) {
  try {
    return (await call(`Preview/${method.split("/")[1]}`, { change })).warnings;
  } catch (error) {
    if (error.invalid || error.denied || error.notFound) throw error; // as the change would be
    return [{ text: `The node gives no preview of this change. ${worst}` }];
  }
}

const textOf = (warnings) => warnings.map(({ text }) => text).join(" ");

/** A topic that is written to never has the same number of records twice, so a tenth more is still what was shown. */
export const isAboutAsShown = (records, shown) => Number(records) <= 1.1 * Number(shown);

const wasShown = (warning, shown) =>
  shown.some((one) => one.text === warning.text || (one.kind === warning.kind && isNoWorse(warning, one)));

function isNoWorse(warning, shown) {
  if (warning.kind === "FEWER_REPLICAS") return false;
  return shown.records === undefined || isAboutAsShown(warning.records, shown.records);
}

/**
 * For a dialog's submit, with its `signal`. Calls `method` at once if the node has no warning, and else after a second
 * dialog, which asks again if the warning has become worse meanwhile.
 * `worst`: what to assume without an answer. `topic`: its name must be typed. `done(response)`: the confirmation.
 */
export async function changeUnlessWarned(method, change, { signal, title, action, worst, topic, done }) {
  let warnings = await warningsOf(method, change, worst);
  signal.throwIfAborted();
  if (warnings.length === 0) return done(await call(method, change));
  const text = h("span", {}, textOf(warnings));
  openDialog({
    title,
    text,
    fields: [topic && input("Type the topic's name to confirm", "name", { required: true })],
    action,
    danger: true,
    async submit({ name }, closed) {
      if (name !== topic) throw new Error(`Type ${topic} to confirm.`);
      const now = await warningsOf(method, change, worst);
      closed.throwIfAborted();
      if (!now.every((warning) => wasShown(warning, warnings))) {
        warnings = now;
        text.textContent = textOf(now);
        throw new Error("This has changed meanwhile, so nothing was done. Read it again.");
      }
      return done(await call(method, change));
    },
  });
  return "";
}
