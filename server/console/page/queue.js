// One queue: its backlog by partition, its workers and settings; its dead records; deleting it.

import { call, requireSameTopic } from "./api.js";
import { Rate, Series, chart } from "./chart.js";
import { DeadRecords } from "./dead_records.js";
import { badge, button, h, link, muted, prose, route, show, titleBar } from "./dom.js";
import { input, openDialog, select } from "./form.js";
import { UNKNOWN, count, duration, plural, sum } from "./format.js";
import { BACKLOG_COLUMNS, queueState, totalOf, troublesOf } from "./queues.js";
import { Table } from "./table.js";

const MAX_NAMED_RANGES = 5;
const KEY_ORDER = "share.key.order.enable";

const topicsOf = (queue) =>
  [...new Set([...queue.partitions, ...queue.silent_partitions].map((row) => row.topic))].sort();

function deleteQueue(name, queue) {
  const topics = topicsOf(queue).join(", ");
  openDialog({
    title: `Delete queue ${name}`,
    text: [
      "Its settings, and which records are done, delayed or dead, are lost for good.",
      topics && ` The topics that it reads stay: ${topics}.`,
    ],
    fields: [input("Type the queue's name to confirm", "name", { required: true })],
    action: "Delete",
    danger: true,
    async check() {
      if (topicsOf(await call("Queue/DescribeQueue", { queue: name })).join(", ") === topics) return;
      throw new Error("The queue reads other topics now, so it was not deleted. Cancel, and look at it again.");
    },
    next: () => route("queues"),
    async submit(values) {
      if (values.name !== name) throw new Error(`Type ${name} to delete the queue.`);
      await call("Queue/DeleteQueue", { queue: name });
      return `Deleted queue ${name}.`;
    },
  });
}

function keyOrderButton(name, settings) {
  const setting = settings.find((row) => row.name === KEY_ORDER);
  const isOn = setting?.value === "true";
  const label = isOn ? "Give up key order" : "Keep key order";
  const open = () =>
    openDialog({
      title: `${label} in queue ${name}`,
      text: isOn
        ? "Jobs that wait for their keys are delivered at once, in any order."
        : "Each key gets one job at a time, in their order. Jobs that workers hold now run on side by side.",
      action: label,
      danger: isOn,
      async submit() {
        await call("Queue/AlterQueue", { queue: name, set: { [KEY_ORDER]: String(!isOn) } });
        return `Queue ${name} ${isOn ? "keeps no order" : "keeps each key's order"} now.`;
      },
    });
  return setting && button(label, open, { needs: "Queue/AlterQueue" });
}

function goneOffsets(outcomes) {
  const ranges = outcomes.flatMap(({ partition, gone_offsets: gone }) =>
    gone.map(({ first, last }) => `${first === last ? first : `${first} to ${last}`} of partition ${partition}`),
  );
  return ranges.slice(0, MAX_NAMED_RANGES).join(", ") + (ranges.length > MAX_NAMED_RANGES ? ", …" : "");
}

/** A redrive that left something undone throws, so that its report stays on the screen. */
function reportOf(outcomes) {
  const [redriven, left, gone] = ["redriven", "still_dead", "gone"].map((key) => sum(outcomes, (row) => row[key]));
  const failed = outcomes.filter((row) => row.error);
  const sentences = [
    `Redrove ${plural(redriven, "record")}.`,
    left > 0 && `${count(left)} stay dead: ${outcomes.find((row) => row.stop_cause)?.stop_cause ?? "redrive again"}.`,
    gone > 0 && `${plural(gone, "dead record")} can no longer be redriven: offset ${goneOffsets(outcomes)}.`,
    failed.length > 0 && `${plural(failed.length, "partition")} failed: ${failed[0].error.message}`,
  ].filter(Boolean);
  if (sentences.length > 1) throw new Error(sentences.join(" "));
  return sentences[0];
}

function redrive(name, partitions) {
  const dead = new Map();
  for (const row of partitions) dead.set(row.topic, (dead.get(row.topic) ?? 0) + Number(row.dead));
  const choices = [...dead]
    .filter(([, records]) => records > 0)
    .sort((a, b) => b[1] - a[1])
    .map(([topic, records]) => [topic, `${topic} (${plural(records, "dead record")})`]);
  openDialog({
    title: `Redrive queue ${name}`,
    text: "All dead records of the topic are delivered again, to this queue alone. Their deliveries count from one.",
    fields: [select("Topic", "topic", choices)],
    action: "Redrive",
    check: ({ topic }) =>
      requireSameTopic({ name: topic, topic_id: partitions.find((row) => row.topic === topic).topic_id }),
    async submit({ topic }) {
      return reportOf((await call("Queue/RedriveQueue", { queue: name, places: { topic } })).partitions);
    },
  });
}

/** Leads to the first record that is not finished. */
function startOffset({ topic, partition, start_offset: offset, silent }) {
  const href = `${route("topics", topic, "records")}?${new URLSearchParams({ partition, from: "offset", offset })}`;
  return silent ? UNKNOWN : h("a", { href, title: "Show the records from here" }, offset);
}

function troubleCell(row) {
  if (row.silent) return badge("warning", "no answer");
  const lost = row.lost > 0 && h("small", {}, `${count(row.lost)} deleted unfinished`);
  return [troublesOf(row), h("small", {}, prose(row.hindrance_detail)), lost];
}

/** A row for each partition, with the id of its topic. */
async function partitionRows(name, queue) {
  const names = topicsOf(queue);
  const { topics } = names.length > 0 ? await call("Admin/DescribeTopics", { names }) : { topics: [] };
  const ids = new Map(topics.map((topic) => [topic.name, topic.topic_id]));
  return [
    ...queue.silent_partitions.map((row) => ({ ...row, ...totalOf([], 1) })),
    ...queue.partitions.map((row) => ({ ...row, ...totalOf([row]) })),
  ].map((row) => ({ ...row, queue: name, topic_id: ids.get(row.topic) }));
}

const PARTITION_COLUMNS = [
  { title: "Topic", cell: (row) => [link("topics", row.topic), " ", troubleCell(row)], sort: (row) => row.topic },
  { title: "Partition", number: true, cell: (row) => row.partition },
  { title: "First unfinished", number: true, cell: startOffset },
  { title: "End offset", number: true, cell: (row) => row.end_offset ?? UNKNOWN },
  ...BACKLOG_COLUMNS,
];

const WORKER_COLUMNS = [
  { title: "Worker", cell: (worker) => worker.worker_id },
  { title: "Client", cell: (worker) => worker.client_id },
  { title: "Host", cell: (worker) => worker.client_host },
  { title: "Partitions", number: true, cell: (worker) => count(sum(worker.assignment, (of) => of.partitions.length)) },
];

function settingValue({ name, value, is_default: isDefault }) {
  const notes = [name.endsWith(".ms") && value > 0 && duration(value), isDefault && "default"].filter(Boolean);
  return [value ? h("code", {}, value) : "none", notes.length > 0 && muted(` (${notes.join(", ")})`)];
}

const SETTING_COLUMNS = [
  { title: "Setting", cell: ({ name }) => h("code", {}, name) },
  { title: "Value", wide: true, cell: settingValue },
];

export function queueView(name) {
  const subtitle = h("span");
  const actions = h("span");
  const causes = h("ul", { class: "causes card", "aria-label": "Status", hidden: true });
  const charts = h("div", { class: "charts" });
  const partitions = new Table({ label: "partitions", columns: PARTITION_COLUMNS, empty: "It reads no topic." });
  const workers = new Table({ label: "workers", columns: WORKER_COLUMNS, empty: "No worker is in the queue now." });
  const settings = new Table({ label: "settings", columns: SETTING_COLUMNS });
  const history = { waiting: new Series(), oldest_age_ms: new Series(), dead: new Series() };
  const accepted = new Rate();
  const dead = new DeadRecords();
  return {
    content: [
      titleBar(name, subtitle, actions),
      causes,
      charts,
      h("h2", {}, "Partitions"),
      partitions.element,
      dead.element,
      h("h2", {}, "Workers"),
      workers.element,
      h("h2", {}, "Settings"),
      settings.element,
    ],
    async refresh() {
      const queue = await call("Queue/DescribeQueue", { queue: name });
      const rows = await partitionRows(name, queue);
      const total = { ...totalOf(queue.partitions, queue.silent_partitions.length), causes: queue.causes };
      for (const [field, series] of Object.entries(history)) series.add(total.silent ? undefined : total[field]);
      accepted.observe(queue.partitions.map((row) => [`${row.topic}/${row.partition}`, row.accepted_total]));
      show(subtitle, queueState(total, queue.workers.length));
      show(
        actions,
        total.dead > 0 && button("Redrive dead records", () => redrive(name, rows), { needs: "Queue/RedriveQueue" }),
        " ",
        keyOrderButton(name, queue.settings),
        " ",
        button("Delete queue", () => deleteQueue(name, queue), { class: "danger", needs: "Queue/DeleteQueue" }),
      );
      causes.hidden = queue.causes.length === 0;
      show(
        causes,
        queue.causes.map(({ text }) => h("li", {}, badge("notice", "notice"), h("span", {}, prose(text)))),
      );
      show(
        charts,
        chart("Waiting", history.waiting, count),
        chart("Age of the oldest", history.oldest_age_ms, duration),
        chart("Dead", history.dead, count),
        chart("Records accepted", accepted, (value) => `${count(value)}/s`),
      );
      partitions.update(rows);
      workers.update(queue.workers);
      settings.update(queue.settings.sort((a, b) => a.is_default - b.is_default));
      await dead.update(rows);
    },
  };
}
