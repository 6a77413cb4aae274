// The list of nodes.

import { call } from "./api.js";
import { badge, h, muted, show, titleBar } from "./dom.js";
import { UNKNOWN, count, duration, ifKnown, size } from "./format.js";
import { status } from "./status.js";
import { Table } from "./table.js";

export const fetchNodes = async () => (await call("Admin/DescribeCluster")).nodes;

const summaryOf = (node) => status?.nodes.find((summary) => summary.node_id === node.node_id);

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
  { title: "Node", cell: (node) => [node.node_id, node.node_id === status?.controller && muted(" controller")] },
  { title: "State", cell: stateOf },
  { title: "Leaders", number: true, cell: (node) => ifKnown(summaryOf(node)?.leaders, count) },
  { title: "Replicas", number: true, cell: (node) => ifKnown(summaryOf(node)?.replicas, count) },
  {
    title: "Disk free",
    number: true,
    cell: (node) => (node.disk_total_bytes > 0 ? size(node.disk_free_bytes) : UNKNOWN),
  },
];

export function nodesView() {
  const subtitle = h("span");
  const details = {
    Rack: "rack",
    Version: "version",
    Commit: "commit",
    Kafka: "kafka_address",
    gRPC: "grpc_address",
    HTTP: "http_address",
  };
  const table = new Table({
    label: "nodes",
    columns: [
      ...NODE_COLUMNS,
      { title: "Scrubbed", cell: (node) => agoText(summaryOf(node)?.scrubbed_at_ms) },
      { title: "Erased", cell: (node) => agoText(summaryOf(node)?.erased_before_ms) },
      { title: "Repaired", number: true, cell: (node) => ifKnown(summaryOf(node)?.repaired_entries, count) },
      ...Object.entries(details).map(([title, field]) => ({ title, cell: (node) => node[field] || UNKNOWN })),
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
