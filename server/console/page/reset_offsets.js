// Resetting a group's offsets in two dialogs: where to, and a preview of what that does to each partition.

import { UNCOMMITTED, call, listOffsets } from "./api.js";
import { muted } from "./dom.js";
import { numberInput, onlyFor, openDialog, select, timeInput } from "./form.js";
import { count, plural, sum } from "./format.js";
import { Table } from "./table.js";

const PREVIEW_ROWS = 8;

/**
 * For each partition {offset, isHeld}. The end lies before the records of open transactions, since a group that began
 * later would miss a part of one; `isHeld`: that is why the offset is not the very end.
 */
async function targetsOf(partitions, starts, { to, time, offset }) {
  if (to === "start") return starts.map((start) => ({ offset: start }));
  // Asked before the time, so that a record that arrives in between is not skipped.
  const ends = await listOffsets(partitions, { at: "OFFSET_AT_LATEST" }, UNCOMMITTED);
  const stable = await listOffsets(partitions, { at: "OFFSET_AT_LATEST" });
  const atEnd = (i) => ({ offset: stable[i], isHeld: stable[i] < ends[i] });
  if (to === "end") return partitions.map((_, i) => atEnd(i));
  if (to === "time") {
    const found = await listOffsets(partitions, { timestamp_ms: Math.max(0, new Date(time).getTime()) }, UNCOMMITTED);
    return found.map((one, i) => (one < 0 ? atEnd(i) : { offset: one }));
  }
  return partitions.map(({ partition }, i) => {
    if (offset >= starts[i] && offset <= ends[i]) return { offset: Number(offset) };
    throw new Error(
      `Choose an offset from ${starts[i]} to ${ends[i]} for partition ${partition}; nothing was changed.`,
    );
  });
}

/** In the order of `partitions`; -1 where the group has committed nothing. */
async function committedOffsets(group, partitions) {
  const request = { group, partitions: partitions.map(({ topic, partition }) => ({ topic, partition })) };
  const { offsets } = await call("ConsumerGroup/FetchOffsets", request);
  const committedIn = new Map(offsets.map(({ partition, offset }) => [partition, Number(offset)]));
  return partitions.map(({ partition }) => committedIn.get(partition) ?? -1);
}

/**
 * For each chosen partition: {topic, topic_id, partition, committed, offset, isHeld, moved}; `moved` is negative for a
 * step back.
 */
async function changesOf(group, values) {
  const [topic] = (await call("Admin/DescribeTopics", { names: [values.topic] })).topics;
  const numbers = values.partition === "" ? [...topic.partitions.keys()] : [Number(values.partition)];
  const partitions = numbers.map((partition) => ({ topic: topic.name, topic_id: topic.topic_id, partition }));
  const starts = await listOffsets(partitions, { at: "OFFSET_AT_EARLIEST" });
  const targets = await targetsOf(partitions, starts, values);
  return (await committedOffsets(group, partitions)).map((committed, i) => {
    const moved = committed < 0 ? undefined : targets[i].offset - Math.max(committed, starts[i]);
    return { ...partitions[i], ...targets[i], committed, moved };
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
  const held = changes.filter(({ isHeld }) => isHeld).length;
  return [
    `${scope} will skip ${plural(skipped, "record")} and read ${count(repeated)} again. `,
    held > 0 && `In ${plural(held, "partition")} it stops before an open transaction, and not at the end. `,
    "Nothing has changed yet.",
  ];
}

/** Commits exactly the offsets that it shows. The node refuses them if another topic has the name by then. */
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
    async submit(_, signal) {
      const committed = await committedOffsets(group, changes);
      signal.throwIfAborted();
      // After a reset that failed in part, some partitions have their new offsets already.
      if (changes.some((row, i) => committed[i] !== row.committed && committed[i] !== row.offset)) {
        throw new Error("The group's offsets or the topic have changed since this preview; cancel, and preview again.");
      }
      const offsets = changes.map(({ topic_id, partition, offset }) => ({ topic, topic_id, partition, offset }));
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
    async submit(values, signal) {
      const changes = await changesOf(name, values);
      signal.throwIfAborted();
      confirmReset(name, values.topic, changes);
      return "";
    },
  });
}
