// The list of queues, and the columns that it shares with the view of one queue.

import { call } from "./api.js";
import { badge, link, titleBar } from "./dom.js";
import { UNKNOWN, count, duration, plural, sum } from "./format.js";
import { Table } from "./table.js";

const HINDRANCES = { FULL: "full", DEAD_LETTERS: "cannot write dead letters", DAMAGED: "damaged record",
  BUCKET: "cannot read the bucket" };

/** The figures of several QueueBacklogs together. `silent`: so many partitions have not answered. */
export function totalOf(backlogs, silent = 0) {
  const total = (field) => sum(backlogs, (row) => row[field]);
  return {
    waiting: total("waiting"),
    in_flight: total("in_flight"),
    delayed: total("delayed"),
    dead: total("dead") + total("dying"),
    lost: total("lost_total"),
    oldest_age_ms: backlogs.reduce((oldest, row) => Math.max(oldest, row.oldest_age_ms), 0),
    hindrances: [...new Set(backlogs.map((row) => row.hindrance))].filter((one) => one !== "NONE"),
    delay_exceeds_retention: backlogs.some((row) => row.delay_exceeds_retention),
    silent,
  };
}

/** A figure that lacks a partition is a lower bound. */
function figureColumn(title, field, format) {
  const cell = (row) => {
    if (row.silent === 0) return format(row[field]);
    return row[field] > 0 ? `at least ${format(row[field])}` : UNKNOWN;
  };
  return { title, number: true, cell, sort: (row) => row[field] };
}

/** For rows of totalOf(). */
export const BACKLOG_COLUMNS = [
  figureColumn("Waiting", "waiting", count),
  figureColumn("In flight", "in_flight", count),
  figureColumn("Delayed", "delayed", count),
  figureColumn("Dead", "dead", count),
  figureColumn("Oldest", "oldest_age_ms", duration),
];

/** Badges for what is wrong with a row of totalOf(). */
export const troublesOf = ({ hindrances, silent, lost, delay_exceeds_retention: expires }) =>
  [
    ...hindrances.map((one) => badge("critical", HINDRANCES[one] ?? "stuck")),
    silent > 0 && badge("warning", `${plural(silent, "partition")} without an answer`),
    lost > 0 && badge("warning", `${count(lost)} deleted unfinished`),
    expires && badge("warning", "a delay exceeds retention"),
  ]
    .filter(Boolean)
    .map((one) => [one, " "]);

export function queueState(total, workers) {
  const troubles = troublesOf(total);
  if (workers === 0) return [troubles, badge(total.waiting > 0 ? "warning" : "muted", "no workers")];
  return troubles.length > 0 ? troubles : badge("good", total.waiting + total.in_flight > 0 ? "working" : "idle");
}

export const QUEUE_COLUMNS = [
  { title: "Queue", cell: (row) => link("queues", row.queue), sort: (row) => row.queue },
  { title: "State", wide: true, cell: (row) => queueState(row, row.workers) },
  { title: "Workers", number: true, cell: (row) => count(row.workers), sort: (row) => row.workers },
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
