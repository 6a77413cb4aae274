// Which calls the node would refuse this user for the topic or group in view, so that the page does not offer them.

import { call } from "./api.js";

let denied = new Set();
let areEnforced = true;

export const may = (method) => !denied.has(method);

/** Resolves to the names of those calls. `subject`: {topic} or {group}; without one, any of them will do. */
export async function fetchDeniedCalls(subject) {
  if (!areEnforced) return [];
  const me = await call("Auth/WhoAmI", subject);
  areEnforced = me.acls_enforced;
  return me.denied_calls;
}

/** Hides each element whose data-needs names one of `calls`, and shows the others. */
export function setDeniedCalls(calls) {
  denied = new Set(calls);
  for (const element of document.querySelectorAll("[data-needs]")) element.hidden = !may(element.dataset.needs);
}
