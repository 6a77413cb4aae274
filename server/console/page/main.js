// Starts the console: opens the view that the address names, and keeps it and the health in the header fresh.
//
// A view is {content, refresh(), onStatus(), onStatusDenied(), dialogCheck(), close()}: its elements, an async function
// that fetches and shows its data, and optionally what to do when status.js has news or is refused, what its dialogs
// check (form.js), and what to do when the user leaves.
//
// No view handles a failed refresh by itself. What could not be refreshed is faded, what does not exist is hidden, and
// when the user loses a right the view is built again, so that it keeps nothing that the node now refuses.

import { accessView } from "./access.js";
import { endCalls, urlOf, whenSessionEnds } from "./api.js";
import { backupView } from "./backup.js";
import { badge, button, h, prose, show, titleBar } from "./dom.js";
import { checkDialogsWith, closeDialogs } from "./form.js";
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
import { poll, refreshNow, stopAllPolling } from "./refresh.js";
import { fetchDeniedCalls, setDeniedCalls } from "./rights.js";
import { resumeView, saveView } from "./saved_view.js";
import { currentUser, endSession, isSignedIn, signOut } from "./session.js";
import { forgetStatus, refreshStatus, status } from "./status.js";
import { topicView } from "./topic.js";
import { topicsView } from "./topics.js";
import { transactionsView } from "./transactions.js";

const main = document.querySelector("main");
const failures = { status: null, view: null };
let view;
let stopPolling = [];
let statusDenial; // why the user gets no status

const isRefusal = (failure) => failure?.denied || failure?.signedOut;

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

function buildView() {
  view?.close?.();
  view = viewAt(parseAddress());
  main.replaceChildren(...view.content);
  showStatusInView();
}

function showStatusInView() {
  if (status) view.onStatus?.();
  else if (statusDenial) view.onStatusDenied?.(statusDenial);
}

function navigate() {
  for (const stop of stopPolling) stop();
  closeDialogs();
  buildView();
  showFailure("view", null);
  const address = parseAddress();
  for (const link of document.querySelectorAll("header nav a")) {
    link.setAttribute("aria-current", link.hash === `#/${address.section}` && "page");
  }
  const heading = main.querySelector("h1");
  document.title = `${heading.textContent} · Jangada`;
  ((address.tab && main.querySelector("nav [aria-current]")) || heading).focus();
  stopPolling = [poll(() => view.refresh(), onRefreshed), pollRights(address)];
}

function onRefreshed(failure) {
  if (isRefusal(failure) && !isRefusal(failures.view)) buildView();
  showFailure("view", failure);
}

function pollRights({ section, name }) {
  const subject = { topics: { topic: name }, groups: { group: name }, queues: { group: name } }[section];
  let before, denied;
  return poll(
    async () => (denied = await fetchDeniedCalls(subject)),
    (failure) => {
      if (failure) return; // the other polls report it
      setDeniedCalls(denied);
      if (before && denied.some((method) => !before.includes(method))) {
        buildView();
        refreshNow();
      }
      before = denied;
    },
  );
}

function showFailure(source, failure) {
  failures[source] = failure;
  const first = failures.status ?? failures.view;
  const isAbsent = Boolean(isRefusal(failures.view) || (failures.view?.notFound && parseAddress().name));
  const banner = document.getElementById("failure");
  const signIn = first?.signedOut && [" ", h("a", { href: urlOf("") }, "Sign in again")];
  show(banner, prose(first?.message), first?.unreachable && otherConsoles(), signIn);
  banner.className = isAbsent && !failures.status ? "muted" : "error";
  main.classList.toggle("stale", Boolean(first));
  main.classList.toggle("absent", isAbsent);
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
  closeDialogs();
  for (const element of document.querySelectorAll("header > :not(.brand), #failure, #toast")) element.remove();
  main.replaceChildren();
  main.className = "";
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
checkDialogsWith(() => view.dialogCheck?.());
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
  // A user who may not describe the cluster can still work with topics and groups.
  statusDenial = failure?.denied && failure.message;
  if (isRefusal(failure) && status) {
    forgetStatus();
    buildView();
    refreshNow();
  }
  showFailure("status", statusDenial ? null : failure);
  const trouble = failure && badge("critical", failure.signedOut ? "Not signed in" : "No answer");
  show(document.getElementById("health"), !statusDenial && (trouble ?? healthBadge()));
  showStatusInView();
});
