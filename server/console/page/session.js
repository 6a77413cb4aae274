// Who is signed in, and signing out. The session that an identity provider opened ends at the node. A password is kept
// by the browser, which has no call to forget it, but replaces it with the next one that the server accepts: an empty
// one, which opens nothing (access.h).

import { call, post, urlOf } from "./api.js";

/** Whether the browser sends a password. */
export const isSignedIn = async () => (await (await fetch(urlOf("signed-in"), { cache: "no-store" })).text()) === "yes";

/** {name, hasToken}; an anonymous client has no name. */
export async function currentUser() {
  const { principal, authenticated_by } = await call("Auth/WhoAmI");
  const name = authenticated_by === "none" ? undefined : principal.replace(/^User:/, "");
  return { name, hasToken: authenticated_by === "token" };
}

/** Ends the session at the node. Resolves to the address that the browser visits next, which may be the provider's. */
export const endSession = async () => (await post("end-session", {}, { isLast: true })).next;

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
