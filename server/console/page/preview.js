// Changes that the node may warn of (preview.proto). The page has no rules or estimates of its own.

import { call } from "./api.js";
import { input, openDialog } from "./form.js";

async function warningsOf(method, change, worst) {
  try {
    const { warnings } = await call(`Preview/${method.split("/")[1]}`, { change });
    return warnings.map(({ text }) => text);
  } catch (error) {
    if (error.invalid || error.denied || error.notFound) throw error; // as the change would be
    return [`The node gives no preview of this change. ${worst}`];
  }
}

/**
 * For a dialog's submit, with its `signal`. Calls `method` at once if the node has no warning, and else after a second
 * dialog.
 * `worst`: what to assume without an answer. `topic`: its name must be typed. `done(response)`: the confirmation.
 */
export async function changeUnlessWarned(method, change, { signal, title, action, worst, topic, done }) {
  const warnings = await warningsOf(method, change, worst);
  signal.throwIfAborted();
  if (warnings.length === 0) return done(await call(method, change));
  openDialog({
    title,
    text: warnings.join(" "),
    fields: [topic && input("Type the topic's name to confirm", "name", { required: true })],
    action,
    danger: true,
    async submit({ name }) {
      if (name !== topic) throw new Error(`Type ${topic} to confirm.`);
      return done(await call(method, change));
    },
  });
  return "";
}
