// The list of consumer groups. Their lag comes with the cluster's status, so that no group is asked by itself.

import { call } from "./api.js";
import { badge, h, link, show, titleBar } from "./dom.js";
import { UNKNOWN, count, duration, ifKnown, sum } from "./format.js";
import { status } from "./status.js";
import { Table } from "./table.js";

const PROTOCOLS = { GROUP_DOOR_GRPC: "gRPC", GROUP_DOOR_KAFKA: "Kafka" };

/** Kafka's word for who divides the partitions; a node of an older release says none. */
export const typeOf = ({ type }) => (type === "GROUP_TYPE_CONSUMER" ? "consumer" : "classic");

export function groupState({ state }) {
  if (state === "GROUP_STATE_STABLE") return badge("good", "stable");
  return state === "GROUP_STATE_EMPTY" ? badge("muted", "no members") : badge("warning", "rebalancing");
}

const missedBadge = ({ missed_records: missed }) =>
  missed > 0 && [badge("warning", `${count(missed)} deleted unread`), " "];

const atLeast = (value, format) => (value > 0 ? `at least ${format(value)}` : UNKNOWN);

const lagColumn = (title, field, format, note) => ({
  title,
  number: true,
  cell: (row) => [note?.(row), row.complete === false ? atLeast(row[field], format) : ifKnown(row[field], format)],
  sort: (row) => row[field] ?? -1,
});

/** For rows that are groups, or partitions of a group. */
export const LAG_COLUMNS = [
  lagColumn("Lag in records", "lag_records", count, missedBadge),
  lagColumn("Lag in time", "lag_ms", duration),
];

/** Resolves to {groups, gap}; `gap` says why groups may be missing, if they may. */
export async function listGroups() {
  const { groups, unanswered_node_ids: silent } = await call("ConsumerGroup/ListGroups");
  if (silent.length > 0) return { groups, gap: `Groups may be missing: no full answer from node ${silent.join(", ")}.` };
  const isLeaderless = status?.partitions?.without_leader > 0 || (status && !status.partitions);
  return { groups, gap: isLeaderless ? "Groups may be missing while partitions have no leader." : undefined };
}

/** The figures of LAG_COLUMNS for one partition of DescribeGroup. */
export function withMissed(row) {
  const missed = row.error || row.committed_offset < 0 ? 0 : row.log_start_offset - row.committed_offset;
  return { ...row, missed_records: missed };
}

/** The same for several partitions together. */
export function totalLagOf(partitions) {
  const known = partitions.filter((row) => row.lag_records >= 0);
  const isUncounted = (row) => row.error || (row.lag_records < 0 && row.log_end_offset !== row.log_start_offset);
  return {
    lag_records: sum(known, (row) => row.lag_records),
    lag_ms: Math.max(0, ...known.map((row) => row.lag_ms)),
    missed_records: sum(partitions, (row) => Math.max(0, withMissed(row).missed_records)),
    complete: !partitions.some(isUncounted),
  };
}

export function groupsView() {
  const warning = h("p", { class: "warning" });
  let groups, gap;
  const table = new Table({
    label: "groups",
    columns: [
      { title: "Group", cell: (row) => link("groups", row.group), sort: (row) => row.group },
      { title: "State", cell: groupState, sort: (row) => row.state },
      { title: "Protocol", cell: (row) => PROTOCOLS[row.door] ?? UNKNOWN },
      { title: "Type", cell: typeOf, sort: typeOf },
      { title: "Coordinator", cell: (row) => `node ${row.coordinator_node_id}` },
      ...LAG_COLUMNS,
    ],
    empty: () =>
      gap
        ? "Which groups there are is not known."
        : "There are no groups yet. A group appears when a consumer joins it or commits an offset.",
    filterBy: (row) => row.group,
  });
  function render() {
    const lags = new Map(status?.groups.map((lag) => [lag.group, lag]));
    table.update(groups?.map((row) => ({ ...row, ...lags.get(row.group) })));
  }
  return {
    content: [titleBar("Consumer groups", "lag is measured every ten seconds"), warning, table.element],
    async refresh() {
      ({ groups, gap } = await listGroups());
      show(warning, gap);
      render();
    },
    onStatus: render,
  };
}
