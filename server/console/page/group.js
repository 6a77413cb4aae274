// One consumer group: its lag, partitions and members; resetting its offsets; deleting it.

import { call } from "./api.js";
import { Rate, Series, chart } from "./chart.js";
import { button, h, link, prose, route, show, titleBar } from "./dom.js";
import { openDialog } from "./form.js";
import { UNKNOWN, count, dateTime, duration, ifKnown } from "./format.js";
import { LAG_COLUMNS, groupState, totalLagOf, typeOf, withMissed } from "./groups.js";
import { resetOffsets } from "./reset_offsets.js";
import { Table } from "./table.js";

const committedRows = (group) => group.partitions.filter((row) => row.committed_offset >= 0);
const offsetsOf = (group) =>
  String(committedRows(group).map((row) => [row.topic, row.partition, row.committed_offset]));

function deleteGroup(name, group) {
  const topics = [...new Set(committedRows(group).map((row) => row.topic))].join(", ");
  openDialog({
    title: `Delete group ${name}`,
    text: `Its committed offsets${topics && ` in ${topics}`} are lost for good. The records stay.`,
    action: "Delete",
    danger: true,
    async check() {
      const now = await call("ConsumerGroup/DescribeGroup", { group: name });
      // The node refuses a group that has members, and says so.
      if (now.members.length > 0 || offsetsOf(now) === offsetsOf(group)) return;
      throw new Error("The group's offsets have changed, so it was not deleted. Cancel, and look at it again.");
    },
    next: () => route("groups"),
    async submit() {
      await call("ConsumerGroup/DeleteGroup", { group: name });
      return `Deleted group ${name}.`;
    },
  });
}

const actionsFor = (name, group) => [
  group.partitions.length > 0 &&
    button("Reset offsets", () => resetOffsets(name, group), { needs: "ConsumerGroup/CommitOffsets" }),
  " ",
  button("Delete group", () => deleteGroup(name, group), { class: "danger", needs: "ConsumerGroup/DeleteGroup" }),
];

/** Leads to the record that the group reads next. */
function committedOffset({ topic, partition, committed_offset: offset }) {
  const href = `${route("topics", topic, "records")}?${new URLSearchParams({ partition, from: "offset", offset })}`;
  return ifKnown(offset, () => h("a", { href, title: "Show the records from here" }, offset));
}

const PARTITION_COLUMNS = [
  {
    title: "Topic",
    cell: (row) => [link("topics", row.topic), h("small", {}, prose(row.error?.message))],
    sort: (row) => row.topic,
  },
  { title: "Partition", number: true, cell: (row) => row.partition },
  { title: "Committed offset", number: true, cell: committedOffset },
  { title: "End offset", number: true, cell: (row) => (row.error ? UNKNOWN : row.log_end_offset) },
  ...LAG_COLUMNS,
  { title: "Member", wide: true, cell: (row) => h("small", {}, row.member_id || UNKNOWN) },
];

const MEMBER_COLUMNS = [
  { title: "Member", cell: (member) => [member.member_id, h("small", {}, member.instance_id)] },
  { title: "Client", cell: (member) => member.client_id },
  { title: "Host", cell: (member) => member.client_host },
  { title: "Type", cell: typeOf },
  { title: "Partitions", number: true, cell: (member) => count(member.partitions.length) },
];

function whyRebalanced({ last_rebalance: last }) {
  if (!last) return "";
  const member = last.member_id ? ` (${last.member_id})` : "";
  return `Last rebalanced at ${dateTime(last.at_ms)} because ${last.description}${member}.`;
}

export function groupView(name) {
  const subtitle = h("span");
  const actions = h("span");
  const rebalance = h("p");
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
      titleBar(name, subtitle, actions),
      charts,
      h("h2", {}, "Partitions"),
      partitions.element,
      h("h2", {}, "Members"),
      rebalance,
      members.element,
    ],
    async refresh() {
      const group = await call("ConsumerGroup/DescribeGroup", { group: name });
      const known = group.partitions.filter((row) => row.lag_records >= 0);
      const lag = totalLagOf(group.partitions);
      const isKnown = known.length > 0 && (lag.complete || lag.lag_records > 0);
      lagRecords.add(isKnown ? lag.lag_records : undefined);
      lagMs.add(isKnown ? lag.lag_ms : undefined);
      committed.observe(known.map((row) => [`${row.topic}/${row.partition}`, row.committed_offset]));
      const qualifier = isKnown && !lag.complete ? ", at least" : "";
      show(subtitle, groupState(group), ` · ${typeOf(group)} group · coordinated by node ${group.coordinator_node_id}`);
      show(rebalance, whyRebalanced(group));
      show(actions, actionsFor(name, group));
      show(
        charts,
        chart(`Lag in records${qualifier}`, lagRecords, count),
        chart(`Lag in time${qualifier}`, lagMs, duration),
        chart("Offsets committed", committed, (value) => `${count(value)}/s`),
      );
      partitions.update(group.partitions.map(withMissed));
      members.update(group.members);
    },
  };
}
