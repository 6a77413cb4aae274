// Starts the console: opens the view that the address names, and keeps it and the health in the header fresh.
//
// A view is {content, refresh(), onStatus(), onStatusDenied(), close()}: its elements, an async function that fetches
// and shows its data, and optionally what to do when status.js has news or is refused, and when the user leaves.

import { accessView } from "./access.js";
import { endCalls, urlOf } from "./api.js";
import { badge, h, show, titleBar } from "./dom.js";
import { plural } from "./format.js";
import { groupView } from "./group.js";
import { groupsView } from "./groups.js";
import { nodeView } from "./node.js";
import { fetchNodes, knowsNodesOf, otherConsoles } from "./node_list.js";
import { nodesView } from "./nodes.js";
import { overview } from "./overview.js";
import { queueView } from "./queue.js";
import { queuesView } from "./queues.js";
import { quotasView } from "./quotas.js";
import { poll, stopAllPolling } from "./refresh.js";
import { isSignedIn, signOut, userName } from "./session.js";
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
    case "access":
      return accessView();
    case "quotas":
      return quotasView();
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
  const [name, signedIn] = await Promise.all([userName(), isSignedIn()]);
  show(Object.assign(document.getElementById("user"), { hidden: !name }), name);
  Object.assign(document.getElementById("sign-out"), { hidden: !signedIn, onclick: leave });
}

/** Ends all calls first, each of which would make the browser ask for the password, and leaves nothing on the page. */
async function leave() {
  stopAllPolling();
  endCalls();
  removeEventListener("hashchange", navigate);
  view.close?.();
  for (const element of document.querySelectorAll("header > :not(.brand), #failure, #toast")) element.remove();
  main.replaceChildren();
  main.classList.remove("stale");
  const again = h("p", {}, h("a", { href: urlOf("") }, "Sign in again"));
  const content = (await signOut())
    ? [titleBar("Signed out"), again]
    : [titleBar("Not signed out"), h("p", { class: "error" }, "This browser keeps the password until it is closed.")];
  main.replaceChildren(...content);
  document.title = "Jangada";
}

function focusSearch(event) {
  const search = main.querySelector("input[type=search]");
  if (event.key !== "/" || !search || event.target.closest("input, textarea, select, dialog")) return;
  event.preventDefault();
  search.focus();
}

addEventListener("hashchange", navigate);
addEventListener("keydown", focusSearch);
navigate();
showUser().catch(() => {}); // the polls report a node that does not answer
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
