// The list of nodes.

import { badge, h, muted, route, show, titleBar } from "./dom.js";
import { UNKNOWN, count, duration, ifKnown, size } from "./format.js";
import { fetchNodes } from "./node_list.js";
import { status } from "./status.js";
import { Table } from "./table.js";

const summaryOf = (node) => status?.nodes.find((summary) => summary.node_id === node.node_id);

// The API answers 0 where it knows nothing.
const reportOf = (node) => (summaryOf(node)?.reported ? summaryOf(node) : undefined);
const placementOf = (node) => (status?.partitions ? summaryOf(node) : undefined);

function stateOf(node) {
  if (!node.grpc_address) return badge("muted", "not started");
  if (!(summaryOf(node)?.up ?? node.live)) return badge("critical", "down");
  if (node.disk_stalled_ms > 0) return badge("critical", "disk hangs");
  if (node.disk_full) return badge("critical", "disk full");
  if (node.draining) return badge("warning", "draining");
  if (node.refilling_replicas > 0) return badge("warning", "repairing");
  return badge("good", "up");
}

function agoText(at) {
  return at > 0 ? `${duration(Math.max(0, status.time_ms - at))} ago` : UNKNOWN;
}

export const NODE_COLUMNS = [
  {
    title: "Node",
    cell: ({ node_id: id }) => [
      h("a", { href: route("nodes", id), title: "Show its options" }, `node ${id}`),
      id === status?.controller && muted(" controller"),
    ],
  },
  { title: "State", cell: stateOf },
  { title: "Leaders", number: true, cell: (node) => ifKnown(placementOf(node)?.leaders, count) },
  { title: "Replicas", number: true, cell: (node) => ifKnown(placementOf(node)?.replicas, count) },
  {
    title: "Disk free",
    number: true,
    cell: (node) => (node.disk_total_bytes > 0 ? size(node.disk_free_bytes) : UNKNOWN),
  },
];

export function nodesView() {
  const subtitle = h("span");
  const addresses = { Kafka: "kafka_address", gRPC: "grpc_address", HTTP: "http_address" };
  const addressesOf = (node) =>
    Object.entries(addresses).map(([name, field]) => h("div", {}, muted(`${name} `), node[field] || UNKNOWN));
  const table = new Table({
    label: "nodes",
    columns: [
      ...NODE_COLUMNS,
      { title: "Scrubbed", cell: (node) => agoText(summaryOf(node)?.scrubbed_at_ms) },
      { title: "Erased", cell: (node) => agoText(summaryOf(node)?.erased_before_ms) },
      { title: "Repaired", number: true, cell: (node) => ifKnown(reportOf(node)?.repaired_entries, count) },
      { title: "Rack", cell: (node) => node.rack || UNKNOWN },
      { title: "Version", cell: (node) => [node.version || UNKNOWN, h("small", {}, node.commit)] },
      { title: "Addresses", wide: true, cell: addressesOf },
    ],
    empty: "This node knows no cluster yet.",
  });
  return {
    content: [titleBar("Nodes", subtitle), table.element],
    async refresh() {
      table.update(await fetchNodes());
    },
    onStatus() {
      show(subtitle, status.cluster_id && `of cluster ${status.cluster_id}`);
      table.update();
    },
  };
}
