// Who is signed in, and signing out. The browser keeps the password and has no call to forget it, but it replaces it
// with the next one that the server accepts: an empty one, which opens nothing (access.h).

import { call, urlOf } from "./api.js";

/** Whether the browser sends a password. */
export const isSignedIn = async () => (await (await fetch(urlOf("signed-in"), { cache: "no-store" })).text()) === "yes";

/** The user of the cluster; undefined for an anonymous client. */
export async function userName() {
  const { principal, authenticated_by } = await call("Auth/WhoAmI");
  return authenticated_by === "none" ? undefined : principal.replace(/^User:/, "");
}

/** Resolves to whether the browser has dropped the password. */
export async function signOut() {
  await new Promise((resolve) => {
    const request = new XMLHttpRequest(); // fetch cannot hand a password to the browser
    request.open("POST", urlOf("sign-out"), true, "signed-out", "");
    request.timeout = 10_000;
    request.onloadend = resolve;
    request.send();
  });
  return isSignedIn().then(
    (signedIn) => !signedIn,
    () => false,
  );
}
