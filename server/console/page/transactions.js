// The list of transactions: who holds readers back and since when, and aborting one.

import { call } from "./api.js";
import { badge, button, h, route, show, titleBar } from "./dom.js";
import { openDialog } from "./form.js";
import { UNKNOWN, count, dateTime, duration, plural } from "./format.js";
import { refreshNow } from "./refresh.js";
import { Table } from "./table.js";

const LONG_MS = 60_000; // from then on the status names a transaction
const STATES = {
  TRANSACTION_STATE_EMPTY: ["muted", "none begun"],
  TRANSACTION_STATE_ONGOING: ["notice", "open"],
  TRANSACTION_STATE_PREPARE_COMMIT: ["notice", "committing"],
  TRANSACTION_STATE_PREPARE_ABORT: ["notice", "aborting"],
  TRANSACTION_STATE_COMPLETE_COMMIT: ["good", "committed"],
  TRANSACTION_STATE_COMPLETE_ABORT: ["muted", "aborted"],
};

const timeOf = (ms) => dateTime(ms).slice(0, 19);

/** For a partition's state that has a `holding_transaction`. */
export function heldBack({ holding_transaction: { transactional_id: id, last_stable_offset: offset, start_ms } }) {
  const holder = h("a", { href: route("transactions") }, id ? `transaction ${id}` : "a transaction");
  return [`held back at offset ${offset} by `, holder, ` since ${timeOf(start_ms)}`];
}

function stateOf({ state, open_ms }) {
  const [tone, text] = STATES[state] ?? ["muted", UNKNOWN];
  return badge(open_ms >= LONG_MS ? "warning" : tone, text);
}

function partitionsOf({ partitions, partition_count }) {
  const byTopic = new Map();
  for (const { topic, partition } of partitions) byTopic.set(topic, [...(byTopic.get(topic) ?? []), partition]);
  const lines = [...byTopic].map(([topic, numbers]) =>
    h("div", {}, h("a", { href: route("topics", topic, "partitions") }, topic), ` ${numbers.join(", ")}`),
  );
  const more = partition_count - partitions.length;
  if (more > 0) lines.push(h("div", {}, lines.length ? `and ${count(more)} more` : plural(more, "partition")));
  return lines.length ? lines : "nothing";
}

function abort(transaction) {
  const { transactional_id, start_ms } = transaction;
  openDialog({
    title: `Abort the transaction of ${transactional_id}`,
    text:
      `It began at ${timeOf(start_ms)}. Its records and offsets never take effect, and readers go on. ` +
      "Its producer gets an error and can do the work again.",
    fields: h("div", {}, "It holds back: ", partitionsOf(transaction)),
    action: "Abort",
    danger: true,
    async submit() {
      // With its start, so that a transaction that has begun since is not hit.
      await call("Transactions/Abort", { transactional_id, start_ms });
      return `Aborted the transaction of ${transactional_id}.`;
    },
  });
}

const abortButton = (row) =>
  row.state === "TRANSACTION_STATE_ONGOING" &&
  button("Abort", () => abort(row), {
    class: "danger",
    needs: "Transactions/Abort",
    "aria-label": `Abort ${row.transactional_id}`,
  });

const COLUMNS = [
  { title: "Transactional id", cell: (row) => row.transactional_id, sort: (row) => row.transactional_id },
  { title: "State", cell: stateOf },
  {
    title: "Open for",
    number: true,
    cell: (row) => (row.start_ms < 0 ? UNKNOWN : duration(row.open_ms)),
    sort: (row) => row.open_ms,
  },
  { title: "Time-out", number: true, cell: (row) => duration(row.transaction_timeout_ms) },
  { title: "Since", wide: true, cell: (row) => (row.start_ms < 0 ? UNKNOWN : timeOf(row.start_ms)) },
  { title: "Holds back", wide: true, cell: partitionsOf },
  { title: "", number: true, cell: abortButton },
];

export function transactionsView() {
  const warning = h("p", { class: "warning" });
  const toggle = button("Show ended ones", toggleEnded, { "aria-pressed": "false" });
  let includeEnded = false;
  let silent = [];
  const table = new Table({
    label: "transactions",
    columns: COLUMNS,
    empty: () => (silent.length ? "Which transactions are open is not known." : "No transaction is open."),
    filterBy: (row) => [row.transactional_id, ...row.partitions.map(({ topic }) => topic)].join(" "),
  });
  function toggleEnded() {
    includeEnded = !includeEnded;
    toggle.setAttribute("aria-pressed", includeEnded);
    refreshNow();
  }
  return {
    content: [titleBar("Transactions", "open ones hold readers back", toggle), warning, table.element],
    async refresh() {
      const answer = await call("Transactions/List", { include_ended: includeEnded });
      silent = answer.silent_node_ids;
      show(
        warning,
        silent.length > 0 && `Transactions may be missing: no full answer from node ${silent.join(", ")}. `,
        answer.truncated && `These are the first ${count(answer.transactions.length)}, those open longest first.`,
      );
      table.update(answer.transactions);
    },
  };
}
