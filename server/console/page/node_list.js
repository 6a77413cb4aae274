// The cluster's nodes as this page last heard of them, which outlasts the node that serves the page.

import { call } from "./api.js";
import { h } from "./dom.js";

let cluster = { nodes: [] };

export async function fetchNodes() {
  cluster = await call("Admin/DescribeCluster");
  return cluster.nodes;
}

/** Whether the address of each node that is up in this status is known. */
export const knowsNodesOf = (status) =>
  status.nodes.every(({ node_id, up }) => !up || cluster.nodes.some((n) => n.node_id === node_id && n.http_address));

/** What to do when this page's node does not answer: links to the same view at the others. */
export function otherConsoles() {
  const others = cluster.nodes.filter((node) => node.node_id !== cluster.node_id && node.http_address);
  if (others.length === 0) return " Start it; this page then goes on by itself.";
  const linkTo = ({ node_id, http_address }) =>
    h("a", { href: `${location.protocol}//${http_address}/${location.hash}` }, `node ${node_id} at ${http_address}`);
  return [" Start it, or go on at ", others.map((node, i) => [i > 0 && ", ", linkTo(node)]), "."];
}
