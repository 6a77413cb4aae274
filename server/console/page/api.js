// Calls of the JSON API (docs/develop/clients/http.md). Its 64-bit numbers are strings, and its bytes are base64.

export const MAX_BODY_BYTES = 2 << 20;
const TIMEOUT_MS = 40_000; // longer than the node's own limit

export const COMMITTED = "ISOLATION_READ_COMMITTED";
export const UNCOMMITTED = "ISOLATION_READ_UNCOMMITTED";

let isClosed = false;
let onSessionEnd;

/** `handler` gets the node's reason, once the node no longer accepts the session that an identity provider opened. */
export function whenSessionEnds(handler) {
  onSessionEnd = handler;
}

/** From now on every call fails without being sent. */
export function endCalls() {
  isClosed = true;
}

/** Relative to the page, for a proxy that adds a prefix; without user:password@, which fetch refuses. */
export const urlOf = (path) => new URL(path, location.origin + location.pathname);

/** The page's requests have the right fields, so one that the node cannot parse holds a value that was typed. */
const inFormWords = (message) =>
  message.startsWith("The body must be a ")
    ? "A number is too large or not whole, or a text has an invalid character; correct it."
    : message;

/** Calls a method of the gRPC API, as post() does. */
export const call = (method, request, options) => post(`api/v1/${method}`, request, options);

/**
 * Resolves to the response, or rejects with an Error whose message is meant for the user. `node`: the id of the node
 * to ask, for the methods that concern one node. `isLast`: it is sent even after endCalls().
 */
export async function post(path, request = {}, { timeoutMs = TIMEOUT_MS, node, isLast } = {}) {
  if (isClosed && !isLast) throw new Error("You have signed out.");
  const body = JSON.stringify(request);
  if (body.length > MAX_BODY_BYTES) throw new Error("This is too large for the console; use the command line.");
  const url = urlOf(path);
  let response, text;
  try {
    const headers = { "Content-Type": "application/json", ...(node && { "Jangada-Node": node }) };
    response = await fetch(url, { method: "POST", headers, body, signal: AbortSignal.timeout(timeoutMs) });
    text = await response.text();
  } catch {
    throw Object.assign(new Error(`The node at ${location.host} does not answer.`), { unreachable: true });
  }
  if (response.ok) return JSON.parse(text);
  if (!isClosed && response.headers.get("WWW-Authenticate")?.startsWith("Bearer")) onSessionEnd?.(text);
  const isJson = response.headers.get("Content-Type") === "application/json";
  const error = new Error(isJson ? inFormWords(JSON.parse(text).message) : text);
  error.signedOut = response.status === 401; // for example after the password was changed
  error.denied = isJson && response.status === 403; // the user lacks a right
  error.invalid = isJson && response.status === 400;
  error.notFound = isJson && response.status === 404;
  error.retriable = isJson && JSON.parse(text).retriable; // for example without a leader
  error.code = isJson ? JSON.parse(text).code : undefined;
  error.hasSession = response.headers.has("Jangada-Session");
  throw error;
}

/** Rejects if the topic is gone, or another one has its name now. */
export async function requireSameTopic({ name, topic_id }) {
  const { topics } = await call("Admin/DescribeTopics", { names: [name] });
  if (topics[0].topic_id === topic_id) return;
  throw new Error(`Topic ${name} was deleted and created again, so nothing was changed. Cancel, and look at it again.`);
}

/** The states of all partitions of these topics, from their leaders. */
export async function describePartitions(topics, waitMs = 1000) {
  if (topics.length === 0) return []; // to the API, none means all
  return (await call("Admin/DescribePartitions", { topics, max_wait_ms: waitMs })).partitions;
}

/** The offset of each partition at `position`, which is {at} or {timestamp_ms}; -1 where no record is that late. */
export async function listOffsets(partitions, position, isolation = COMMITTED) {
  if (partitions.length === 0) return [];
  const queries = partitions.map(({ topic, partition }) => ({ topic, partition, ...position }));
  const { answers } = await call("Log/ListOffsets", { queries, isolation });
  const failed = answers.find((answer) => answer.error);
  if (failed) throw new Error(failed.error.message);
  return answers.map((answer) => Number(answer.offset));
}

/** Runs `task` for each item, a few at a time, so that other calls still get a connection. */
export async function forEachLimited(items, task) {
  const queue = items.values();
  const work = async () => {
    for (const item of queue) await task(item);
  };
  await Promise.all([work(), work(), work(), work()]);
}
