// The list of consumer groups. Their lag comes with the cluster's status, so that no group is asked by itself.

import { call } from "./api.js";
import { badge, h, link, show, titleBar } from "./dom.js";
import { UNKNOWN, count, duration, ifKnown } from "./format.js";
import { status } from "./status.js";
import { Table } from "./table.js";

const PROTOCOLS = { GROUP_DOOR_GRPC: "gRPC", GROUP_DOOR_KAFKA: "Kafka" };

export function groupState({ state }) {
  if (state === "GROUP_STATE_STABLE") return badge("good", "stable");
  return state === "GROUP_STATE_EMPTY" ? badge("muted", "no members") : badge("warning", "rebalancing");
}

const missedBadge = ({ missed_records: missed }) =>
  missed > 0 && [badge("warning", `${count(missed)} deleted unread`), " "];

const lagColumn = (title, field, format, note) => ({
  title,
  number: true,
  cell: (row) => [note?.(row), row.complete === false && "at least ", ifKnown(row[field], format)],
  sort: (row) => row[field] ?? -1,
});

/** For rows that are groups, or partitions of a group. */
export const LAG_COLUMNS = [
  lagColumn("Lag in records", "lag_records", count, missedBadge),
  lagColumn("Lag in time", "lag_ms", duration),
];

export function groupsView() {
  const warning = h("p", { class: "warning" });
  const table = new Table({
    label: "groups",
    columns: [
      { title: "Group", cell: (row) => link("groups", row.group), sort: (row) => row.group },
      { title: "State", cell: groupState, sort: (row) => row.state },
      { title: "Protocol", cell: (row) => PROTOCOLS[row.door] ?? UNKNOWN },
      { title: "Coordinator", cell: (row) => `node ${row.coordinator_node_id}` },
      ...LAG_COLUMNS,
    ],
    empty: "There are no groups yet. A group appears when a consumer joins it or commits an offset.",
    filterBy: (row) => row.group,
  });
  let groups;
  function render() {
    const lags = new Map(status?.groups.map((lag) => [lag.group, lag]));
    table.update(groups?.map((row) => ({ ...row, ...lags.get(row.group) })));
  }
  return {
    content: [titleBar("Consumer groups", "lag is measured every ten seconds"), warning, table.element],
    async refresh() {
      const response = await call("ConsumerGroup/ListGroups");
      const silent = response.unanswered_node_ids;
      show(warning, silent.length > 0 && `Groups may be missing: no answer from node ${silent.join(", ")}.`);
      groups = response.groups;
      render();
    },
    onStatus: render,
  };
}
