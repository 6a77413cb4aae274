// The backup in a bucket: its state, its age, what it holds, and each node's part. The command line restores it.

import { call } from "./api.js";
import { badge, h, link, prose, show, titleBar } from "./dom.js";
import { UNKNOWN, count, dateTime, duration, plural, size } from "./format.js";
import { Table } from "./table.js";

const code = (text) => h("code", {}, text);
const line = (tone, label, ...text) => h("li", {}, badge(tone, label), h("span", {}, text));
const hasProblem = (backup) => backup.nodes.some((node) => node.problem);

/** Nodes' clocks differ, so a date may lie a little ahead. */
const ageAt = (backup, ms) => (ms > 0 ? duration(Math.max(0, backup.now_ms - ms)) : UNKNOWN);

function runningLine(backup) {
  const tone = hasProblem(backup) ? "warning" : "good";
  if (backup.complete_ms > 0) {
    const age = `The backup is ${ageAt(backup, backup.complete_ms)} old`;
    return line(tone, "running", `${age}: it has all that was acknowledged before ${dateTime(backup.complete_ms)}.`);
  }
  if (backup.incomplete_partitions === 0) return line("warning", "running", "The backup's age is not known.");
  const partitions = plural(backup.incomplete_partitions, "partition");
  return line("notice", "running", `The backup's age is unknown, for ${partitions} without a leader that has caught up with the bucket.`);
}

function stateLine(backup) {
  switch (backup.state) {
    case "OFF":
      return line("muted", "off", "The cluster has no bucket. ", code("object_storage.url"), " names one.");
    case "NOT_BEGUN":
      return hasProblem(backup)
        ? line("warning", "not begun", "A node reports a problem.")
        : line("notice", "not begun", "The backup begins with the first topic.");
    case "RESTORING": {
      const partitions = plural(backup.partitions, "partition");
      return line("notice", "restoring", `${count(backup.restored_partitions)} of ${partitions} serve.`);
    }
    case "READ_ONLY":
      return line("warning", "read-only", "Nothing is backed up until ", code("jangada bucket take-over"), ".");
    default:
      return runningLine(backup);
  }
}

function lines(backup) {
  const sweeps = backup.nodes.map((node) => node.last_sweep).filter((sweep) => sweep?.ended_ms > 0);
  const [sweep] = sweeps.sort((a, b) => b.ended_ms - a.ended_ms);
  const sizes = `${size(backup.bucket_bytes)} in chunks, ${size(backup.pending_bytes)} in tails or still to upload`;
  const name = `generation ${backup.generation} of ${backup.backup_id}`;
  const missed = `${plural(backup.missed_records, "record")} left the cluster before a chunk held them.`;
  return [
    stateLine(backup),
    backup.backup_id && line("muted", "holds", `${plural(backup.partitions, "partition")}, as ${name}: ${sizes}.`),
    backup.missed_records > 0 && line("warning", "missed", missed),
    Number(backup.erase_ms) > Number(backup.erased_ms) &&
      line("notice", "erasing", `Deleted records are being removed, since ${dateTime(backup.erase_ms)}.`),
    sweep?.fault_count > 0 &&
      line(
        "warning",
        "damaged",
        `The last sweep found ${plural(sweep.fault_count, "fault")}; `,
        code("jangada bucket verify"),
        " names them.",
      ),
  ];
}

export function backupView() {
  let backup;
  const subtitle = h("span");
  const state = h("ul", { class: "causes card", "aria-label": "Backup" }, h("li", {}, "Asking the nodes…"));
  const nodes = new Table({
    label: "nodes",
    columns: [
      { title: "Node", cell: (row) => link("nodes", String(row.node)) },
      { title: "Age", number: true, cell: (row) => ageAt(backup, row.complete_ms) },
      { title: "Partitions", number: true, cell: (row) => count(row.partitions) },
      { title: "Tiered", number: true, cell: (row) => count(row.tiered_partitions) },
      { title: "Stored", number: true, cell: (row) => size(row.bucket_bytes) },
      { title: "In no chunk yet", number: true, cell: (row) => size(row.pending_bytes) },
      { title: "Problem", wide: true, cell: (row) => h("span", { class: "error" }, prose(row.problem)) },
    ],
    empty: "This node knows no cluster yet.",
  });
  const parts = h("section", { hidden: "" }, h("h2", {}, "Each node uploads what it leads"), nodes.element);
  return {
    content: [titleBar("Backup", subtitle), state, parts],
    async refresh() {
      backup = await call("Backup/DescribeBackup");
      show(subtitle, backup.url);
      show(state, lines(backup));
      parts.hidden = backup.state === "OFF";
      nodes.update(backup.nodes);
    },
  };
}
