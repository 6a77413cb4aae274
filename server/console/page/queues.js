// The list of queues, and the columns that it shares with the view of one queue.

import { call } from "./api.js";
import { badge, h, link, titleBar } from "./dom.js";
import { UNKNOWN, count, duration, plural, sum } from "./format.js";
import { Table } from "./table.js";

const BEHIND_MS = 60_000;

/** The figures of several QueueBacklogs together. `silent`: so many partitions have not answered. */
export function totalOf(backlogs, silent = 0) {
  const total = (field) => sum(backlogs, (row) => row[field]);
  return {
    waiting: total("waiting"),
    behind_key: total("behind_key"),
    in_flight: total("in_flight"),
    delayed: total("delayed"),
    held_back: total("held_back"),
    dead: total("dead"),
    dying: total("dying"),
    lost: total("lost_total"),
    oldest_age_ms: backlogs.reduce((oldest, row) => Math.max(oldest, row.oldest_age_ms), 0),
    causes: [...new Map(backlogs.flatMap((row) => row.causes).map((cause) => [cause.label, cause])).values()],
    silent,
  };
}

/** A figure that lacks a partition is a lower bound. */
function figureColumn(title, field, format, note) {
  const figure = (row) => {
    if (row.silent === 0) return format(row[field]);
    return row[field] > 0 ? `at least ${format(row[field])}` : UNKNOWN;
  };
  const cell = (row) => [figure(row), note?.(row) && h("small", {}, note(row))];
  return { title, number: true, cell, sort: (row) => row[field] };
}

const whyWaiting = (row) =>
  [
    row.behind_key > 0 && `${count(row.behind_key)} behind their keys`,
    row.held_back > 0 && `and ${count(row.held_back)} held back`,
  ]
    .filter(Boolean)
    .join(", ");

/** For rows of totalOf(). */
export const BACKLOG_COLUMNS = [
  figureColumn("Waiting", "waiting", count, whyWaiting),
  figureColumn("In flight", "in_flight", count),
  figureColumn("Delayed", "delayed", count),
  figureColumn("Dead", "dead", count, (row) => row.dying > 0 && `and ${count(row.dying)} dying`),
  figureColumn("Oldest", "oldest_age_ms", duration),
];

/** Badges for what is wrong with a row of totalOf(). The node finds the causes, by the rules of `jangada status`. */
export const troublesOf = ({ causes, silent }) =>
  [
    ...causes.map(({ label }) => badge("warning", label)),
    silent > 0 && badge("warning", `${plural(silent, "partition")} without an answer`),
  ]
    .filter(Boolean)
    .map((one) => [one, " "]);

export function queueState(total, workers) {
  const troubles = troublesOf(total);
  if (total.silent > 0) return troubles; // the workers may be at the nodes that did not answer
  if (workers === 0) return [troubles, badge(total.waiting > 0 ? "warning" : "muted", "no workers")];
  if (troubles.length > 0) return troubles;
  if (total.oldest_age_ms >= BEHIND_MS) return badge("notice", `${duration(total.oldest_age_ms)} behind`);
  if (total.waiting + total.in_flight > 0) return badge("good", "working");
  return total.held_back > 0 ? badge("notice", "waits for a transaction") : badge("good", "idle");
}

export const QUEUE_COLUMNS = [
  { title: "Queue", cell: (row) => link("queues", row.queue), sort: (row) => row.queue },
  { title: "State", wide: true, cell: (row) => queueState(row, row.workers) },
  figureColumn("Workers", "workers", count),
  ...BACKLOG_COLUMNS,
];

/** Rows for QUEUE_COLUMNS. */
export async function fetchQueues() {
  const { queues } = await call("Queue/ListQueues");
  return queues.map((row) => ({ ...row, ...totalOf(row.topics, row.silent_partitions) }));
}

export function queuesView() {
  const table = new Table({
    label: "queues",
    columns: QUEUE_COLUMNS,
    empty: "There are no queues yet. A queue appears when its first worker subscribes.",
    filterBy: (row) => row.queue,
  });
  return {
    content: [titleBar("Queues", "Kafka calls them share groups"), table.element],
    async refresh() {
      table.update(await fetchQueues());
    },
  };
}
