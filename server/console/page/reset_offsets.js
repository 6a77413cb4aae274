// Resetting a group's offsets in two dialogs: where to, and a preview of what that does to each partition.

import { call, listOffsets } from "./api.js";
import { muted } from "./dom.js";
import { numberInput, onlyFor, openDialog, select, timeInput } from "./form.js";
import { count, plural, sum } from "./format.js";
import { Table } from "./table.js";

const PREVIEW_ROWS = 8;

/** The offset that each partition is reset to. */
async function targetOffsets(partitions, starts, { to, time, offset }) {
  if (to === "start") return starts;
  // Asked before the time, so that a record that arrives in between is not skipped.
  const ends = await listOffsets(partitions, { at: "OFFSET_AT_LATEST" });
  if (to === "end") return ends;
  if (to === "time") {
    const found = await listOffsets(partitions, { timestamp_ms: Math.max(0, new Date(time).getTime()) });
    return found.map((one, i) => (one < 0 ? ends[i] : one));
  }
  return partitions.map(({ partition }, i) => {
    if (offset >= starts[i] && offset <= ends[i]) return Number(offset);
    throw new Error(
      `Choose an offset from ${starts[i]} to ${ends[i]} for partition ${partition}; nothing was changed.`,
    );
  });
}

/** For each chosen partition: {topic, partition, committed, offset, moved}; `moved` is negative for a step back. */
async function changesOf(group, values) {
  const { topics } = await call("Admin/DescribeTopics", { names: [values.topic] });
  const numbers = values.partition === "" ? [...topics[0].partitions.keys()] : [Number(values.partition)];
  const partitions = numbers.map((partition) => ({ topic: values.topic, partition }));
  const starts = await listOffsets(partitions, { at: "OFFSET_AT_EARLIEST" });
  const targets = await targetOffsets(partitions, starts, values);
  const { offsets } = await call("ConsumerGroup/FetchOffsets", { group, partitions });
  const committedIn = new Map(offsets.map(({ partition, offset }) => [partition, Number(offset)]));
  return partitions.map((where, i) => {
    const committed = committedIn.get(where.partition) ?? -1;
    const moved = committed < 0 ? undefined : targets[i] - Math.max(committed, starts[i]);
    return { ...where, committed, offset: targets[i], moved };
  });
}

function effectOf({ moved }) {
  if (moved === undefined) return "begins here";
  if (moved === 0) return muted("none");
  return moved > 0 ? `skips ${count(moved)}` : `reads ${count(-moved)} again`;
}

function summaryOf(changes) {
  const skipped = sum(changes, ({ moved }) => (moved > 0 ? moved : 0));
  const repeated = sum(changes, ({ moved }) => (moved < 0 ? -moved : 0));
  const scope = changes.some(({ moved }) => moved === undefined) ? "Where it has offsets, the group" : "The group";
  return `${scope} will skip ${plural(skipped, "record")} and read ${count(repeated)} again. Nothing has changed yet.`;
}

/** Commits exactly the offsets that it shows. */
function confirmReset(group, topic, changes) {
  const table = new Table({
    label: "new offsets",
    compact: true,
    pageRows: PREVIEW_ROWS,
    columns: [
      { title: "Partition", cell: (row) => row.partition },
      { title: "Now", number: true, cell: (row) => (row.committed < 0 ? muted("none") : row.committed) },
      { title: "New", number: true, cell: (row) => row.offset },
      { title: "Effect", cell: effectOf },
    ],
  });
  table.update(changes);
  openDialog({
    title: `Reset the offsets of ${group} in ${topic}`,
    text: summaryOf(changes),
    fields: [table.element],
    action: "Reset",
    danger: true,
    async submit() {
      const offsets = changes.map(({ partition, offset }) => ({ topic, partition, offset }));
      const { failed } = await call("ConsumerGroup/CommitOffsets", { group, offsets });
      if (failed.length)
        throw new Error(`${failed.length} of ${offsets.length} were not reset: ${failed[0].error.message}`);
      return `Reset ${plural(offsets.length, "partition")} of ${topic}.`;
    },
  });
}

export function resetOffsets(name, group) {
  const topics = [...new Set(group.partitions.map((row) => row.topic))];
  const to = select("Continue from", "to", [
    ["start", "The beginning: read everything again"],
    ["end", "The end: skip all unread records"],
    ["time", "A time"],
    ["offset", "An offset"],
  ]);
  openDialog({
    title: `Reset the offsets of ${name}`,
    text:
      group.members.length > 0 && `Stop the group's consumers first: it has ${plural(group.members.length, "member")}.`,
    fields: [
      select(
        "Topic",
        "topic",
        topics.map((topic) => [topic, topic]),
      ),
      numberInput("Partition", "partition", { min: 0, required: false, placeholder: "all" }),
      to,
      onlyFor(to, ["time"], timeInput("time")),
      onlyFor(to, ["offset"], numberInput("Offset", "offset", { min: 0 })),
    ],
    action: "Preview",
    async submit(values) {
      confirmReset(name, values.topic, await changesOf(name, values));
      return "";
    },
  });
}
