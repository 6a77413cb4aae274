// One consumer group: its lag, partitions and members; resetting its offsets; deleting it.

import { call, listOffsets } from "./api.js";
import { Rate, Series, chart } from "./chart.js";
import { button, h, link, route, show, titleBar } from "./dom.js";
import { numberInput, onlyFor, openDialog, select, timeInput } from "./form.js";
import { UNKNOWN, count, duration, ifKnown, plural, sum } from "./format.js";
import { LAG_COLUMNS, groupState } from "./groups.js";
import { Table } from "./table.js";

/** The offset that each partition is reset to. */
async function targetOffsets(partitions, { to, time, offset }) {
  const starts = await listOffsets(partitions, { at: "OFFSET_AT_EARLIEST" });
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

function resetOffsets(name, group) {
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
    action: "Reset",
    async submit(values) {
      const {
        topics: [topic],
      } = await call("Admin/DescribeTopics", { names: [values.topic] });
      const numbers = values.partition === "" ? [...topic.partitions.keys()] : [Number(values.partition)];
      const partitions = numbers.map((partition) => ({ topic: topic.name, partition }));
      const offsets = (await targetOffsets(partitions, values)).map((offset, i) => ({ ...partitions[i], offset }));
      const { failed } = await call("ConsumerGroup/CommitOffsets", { group: name, offsets });
      if (failed.length)
        throw new Error(`${failed.length} of ${offsets.length} were not reset: ${failed[0].error.message}`);
      return `Reset ${plural(offsets.length, "partition")} of ${topic.name}.`;
    },
  });
}

function deleteGroup(name) {
  openDialog({
    title: `Delete group ${name}`,
    text: "Its committed offsets are lost for good. The records stay.",
    action: "Delete",
    danger: true,
    async submit() {
      await call("ConsumerGroup/DeleteGroup", { group: name });
      location.hash = route("groups");
      return `Deleted group ${name}.`;
    },
  });
}

/** Leads to the record that the group reads next. */
function committedOffset({ topic, partition, committed_offset: offset }) {
  const href = `${route("topics", topic, "records")}?${new URLSearchParams({ partition, from: "offset", offset })}`;
  return ifKnown(offset, () => h("a", { href, title: "Show the records from here" }, offset));
}

/** Those that were deleted before the group read them. */
const missedRecords = (row) => (row.committed_offset < 0 ? 0 : row.log_start_offset - row.committed_offset);

const PARTITION_COLUMNS = [
  {
    title: "Topic",
    cell: (row) => [link("topics", row.topic), h("small", {}, row.error?.message)],
    sort: (row) => row.topic,
  },
  { title: "Partition", number: true, cell: (row) => row.partition },
  { title: "Committed offset", number: true, cell: committedOffset },
  { title: "End offset", number: true, cell: (row) => (row.error ? UNKNOWN : row.log_end_offset) },
  ...LAG_COLUMNS,
  { title: "Member", cell: (row) => h("small", {}, row.member_id || UNKNOWN) },
];

const MEMBER_COLUMNS = [
  { title: "Member", cell: (member) => [member.member_id, h("small", {}, member.instance_id)] },
  { title: "Client", cell: (member) => member.client_id },
  { title: "Host", cell: (member) => member.client_host },
  { title: "Partitions", number: true, cell: (member) => count(member.partitions.length) },
];

export function groupView(name) {
  const subtitle = h("span");
  const reset = h("span");
  const charts = h("div", { class: "charts" });
  const partitions = new Table({
    label: "partitions",
    columns: PARTITION_COLUMNS,
    empty: "It has committed no offsets.",
  });
  const members = new Table({ label: "members", columns: MEMBER_COLUMNS, empty: "No consumer is in the group now." });
  const lagRecords = new Series();
  const lagMs = new Series();
  const committed = new Rate();
  return {
    content: [
      titleBar(
        name,
        subtitle,
        reset,
        button("Delete group", () => deleteGroup(name), { class: "danger" }),
      ),
      charts,
      h("h2", {}, "Partitions"),
      partitions.element,
      h("h2", {}, "Members"),
      members.element,
    ],
    async refresh() {
      const group = await call("ConsumerGroup/DescribeGroup", { group: name });
      const known = group.partitions.filter((row) => row.lag_records >= 0);
      lagRecords.add(sum(known, (row) => row.lag_records));
      lagMs.add(Math.max(0, ...known.map((row) => row.lag_ms)));
      committed.observe(known.map((row) => [`${row.topic}/${row.partition}`, row.committed_offset]));
      const isUncounted = (row) => row.error || (row.lag_records < 0 && row.log_end_offset !== row.log_start_offset);
      const qualifier = group.partitions.some(isUncounted) ? ", at least" : "";
      show(subtitle, groupState(group), ` · coordinated by node ${group.coordinator_node_id}`);
      show(reset, group.partitions.length > 0 && button("Reset offsets", () => resetOffsets(name, group)));
      show(
        charts,
        chart(`Lag in records${qualifier}`, lagRecords, count),
        chart(`Lag in time${qualifier}`, lagMs, duration),
        chart("Records committed", committed, (value) => `${count(value)}/s`),
      );
      partitions.update(group.partitions.map((row) => ({ ...row, missed_records: missedRecords(row) })));
      members.update(group.members);
    },
  };
}
