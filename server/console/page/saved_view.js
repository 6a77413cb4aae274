// The view that a tab showed before it left to sign in. It stays in the tab: neither the node nor the identity provider
// learns of it, and it can name nothing but a view of this page.

const KEY = "view before sign-in";

export function saveView() {
  try {
    if (location.hash) sessionStorage.setItem(KEY, location.hash);
  } catch {
    // A browser that allows no storage begins at the overview.
  }
}

export function resumeView() {
  try {
    const saved = sessionStorage.getItem(KEY);
    sessionStorage.removeItem(KEY);
    if (saved?.startsWith("#") && !location.hash) history.replaceState(null, "", saved);
  } catch {
    // As above.
  }
}
