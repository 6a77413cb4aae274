// Starts the console: opens the view that the address names, and keeps it and the health in the header fresh.
//
// A view is {content, refresh(), onStatus(), onStatusDenied(), close()}: its elements, an async function that fetches
// and shows its data, and optionally what to do when status.js has news or is refused, and when the user leaves.

import { accessView } from "./access.js";
import { endCalls, urlOf, whenSessionEnds } from "./api.js";
import { backupView } from "./backup.js";
import { badge, button, h, show, titleBar } from "./dom.js";
import { plural } from "./format.js";
import { groupView } from "./group.js";
import { groupsView } from "./groups.js";
import { meView } from "./me.js";
import { nodeView } from "./node.js";
import { fetchNodes, knowsNodesOf, otherConsoles } from "./node_list.js";
import { nodesView } from "./nodes.js";
import { overview } from "./overview.js";
import { queueView } from "./queue.js";
import { queuesView } from "./queues.js";
import { quotasView } from "./quotas.js";
import { poll, stopAllPolling } from "./refresh.js";
import { resumeView, saveView } from "./saved_view.js";
import { currentUser, endSession, isSignedIn, signOut } from "./session.js";
import { refreshStatus, status } from "./status.js";
import { topicView } from "./topic.js";
import { topicsView } from "./topics.js";
import { transactionsView } from "./transactions.js";

const main = document.querySelector("main");
const failures = { status: null, view: null };
let view;
let stopPolling;

function parseAddress() {
  const [path, query] = location.hash.slice(2).split("?");
  try {
    const [section, name, tab] = path.split("/").map(decodeURIComponent);
    return { section, name, tab, query: new URLSearchParams(query) };
  } catch {
    return {}; // a broken %-escape
  }
}

function viewAt({ section, name, tab, query }) {
  switch (section) {
    case "":
      return overview();
    case "topics":
      return name ? topicView(name, tab, query) : topicsView();
    case "groups":
      return name ? groupView(name) : groupsView();
    case "queues":
      return name ? queueView(name) : queuesView();
    case "transactions":
      return transactionsView();
    case "nodes":
      return name ? nodeView(name) : nodesView();
    case "backup":
      return backupView();
    case "access":
      return accessView();
    case "quotas":
      return quotasView();
    case "me":
      return meView();
    default:
      return { content: [titleBar("No such page", "Choose a section above.")], async refresh() {} };
  }
}

function navigate() {
  stopPolling?.();
  view?.close?.();
  document.querySelector("dialog")?.close();
  const address = parseAddress();
  view = viewAt(address);
  main.replaceChildren(...view.content);
  for (const link of document.querySelectorAll("header nav a")) {
    link.setAttribute("aria-current", link.hash === `#/${address.section}` && "page");
  }
  const heading = main.querySelector("h1");
  document.title = `${heading.textContent} · Jangada`;
  ((address.tab && main.querySelector("nav [aria-current]")) || heading).focus();
  if (status) view.onStatus?.();
  showFailure("view", null);
  stopPolling = poll(view.refresh, (failure) => showFailure("view", failure));
}

/** What could not be refreshed stays on the page, faded. */
function showFailure(source, failure) {
  failures[source] = failure;
  const first = failures.status ?? failures.view;
  show(document.getElementById("failure"), first?.message, first?.unreachable && otherConsoles());
  main.classList.toggle("stale", Boolean(first));
}

function healthBadge() {
  if (status.healthy) return badge("good", "Healthy");
  const problems = status.causes.filter((cause) => cause.severity !== "NOTICE");
  return badge(problems[0].severity.toLowerCase(), plural(problems.length, "problem"));
}

async function showUser() {
  const [{ name, hasToken }, signedIn] = await Promise.all([currentUser(), isSignedIn()]);
  const link = hasToken && h("a", { href: "#/me", title: `${name} and its groups` }, name);
  show(Object.assign(document.getElementById("user"), { hidden: !name }), link || name);
  if (hasToken || signedIn) offerSignOut(hasToken ? leaveProvider : leave);
}

const offerSignOut = (onclick) => Object.assign(document.getElementById("sign-out"), { hidden: false, onclick });

/** Ends all calls, each of which could make the browser ask for the password, and leaves nothing on the page. */
function closePage() {
  stopAllPolling();
  endCalls();
  removeEventListener("hashchange", navigate);
  view.close?.();
  document.querySelector("dialog")?.close();
  for (const element of document.querySelectorAll("header > :not(.brand), #failure, #toast")) element.remove();
  main.replaceChildren();
  main.classList.remove("stale");
  document.title = "Jangada";
}

/** The page never goes to the provider by itself, so a sign-in that keeps failing makes no loop. */
function showSessionEnd(reason) {
  closePage();
  const link = (id, path, text, kind) => h("a", { id, class: kind, href: urlOf(path), onclick: saveView }, text);
  main.append(
    h(
      "div",
      { class: "card sign-in" },
      h("h1", { tabindex: -1 }, "Session ended"),
      h("p", { role: "alert" }, reason),
      link("sign-in", "sign-in", "Sign in again", "primary"),
      link("password-sign-in", "sign-in-with-password", "Sign in with a password"),
    ),
  );
  main.querySelector("h1").focus();
}

async function leaveProvider() {
  closePage();
  try {
    location.assign(await endSession());
  } catch (error) {
    const again = button("Try again", leaveProvider);
    main.append(titleBar("Not signed out", "", again), h("p", { class: "error" }, error.message));
  }
}

async function leave() {
  closePage();
  const again = h("p", {}, h("a", { href: urlOf("") }, "Sign in again"));
  const content = (await signOut())
    ? [titleBar("Signed out"), again]
    : [titleBar("Not signed out"), h("p", { class: "error" }, "This browser keeps the password until it is closed.")];
  main.replaceChildren(...content);
}

function focusSearch(event) {
  const search = main.querySelector("input[type=search]");
  if (event.key !== "/" || !search || event.target.closest("input, textarea, select, dialog")) return;
  event.preventDefault();
  search.focus();
}

addEventListener("hashchange", navigate);
addEventListener("keydown", focusSearch);
whenSessionEnds(showSessionEnd);
resumeView();
navigate();
const stopAskingForUser = poll(showUser, (failure) => {
  // The other polls report a failure. A session that waits for its provider can still be ended.
  if (!failure) stopAskingForUser();
  else if (failure.hasSession) offerSignOut(leaveProvider);
});
const firstNodes = fetchNodes().catch(() => {});

/** Keeps the addresses of the other nodes for the time when this one no longer answers. */
async function refreshCluster() {
  await Promise.all([refreshStatus(), firstNodes]);
  if (!knowsNodesOf(status)) await fetchNodes();
}

poll(refreshCluster, (failure) => {
  if (failure?.denied) {
    // A user who may not describe the cluster can still work with topics and groups.
    showFailure("status", null);
    show(document.getElementById("health"));
    view.onStatusDenied?.(failure.message);
    return;
  }
  showFailure("status", failure);
  show(document.getElementById("health"), failure ? badge("critical", "No answer") : healthBadge());
  if (!failure) view.onStatus?.();
});
