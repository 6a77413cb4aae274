// How much the topics hold. Each node knows only its own replicas, so every live node is asked, but seldom.

import { call, forEachLimited } from "./api.js";
import { sum } from "./format.js";
import { fetchNodes } from "./node_list.js";

const MIN_PAUSE_MS = 5000;
const PAUSE_PER_BUSY_TIME = 10;

let largestReplicas = new Map(); // by topic, then by partition: bytes
let dueAt = 0;

async function fetchSizes() {
  const topics = new Map();
  const nodes = await fetchNodes().catch(() => []);
  await forEachLimited(
    nodes.filter((node) => node.live),
    async ({ node_id: node }) => {
      const answer = await call("Maintenance/DescribeReplicas", {}, { node }).catch(() => ({ replicas: [] }));
      for (const { topic, partition, log_bytes } of answer.replicas) {
        if (!topics.has(topic)) topics.set(topic, new Map());
        topics.get(topic).set(partition, Math.max(log_bytes, topics.get(topic).get(partition) ?? 0));
      }
    },
  );
  return topics;
}

/** Never fails: what no node tells, or the user may not see, is unknown. */
export async function refreshSizes() {
  const began = performance.now();
  if (began < dueAt) return;
  dueAt = Infinity;
  largestReplicas = await fetchSizes();
  dueAt = performance.now() + Math.max(MIN_PAUSE_MS, PAUSE_PER_BUSY_TIME * (performance.now() - began));
}

/** Each partition counts once, as in `jangada topic sizes`. Undefined unless all `partitions` of it are known. */
export function sizeOf(topic, partitions) {
  const known = [...(largestReplicas.get(topic)?.values() ?? [])];
  return known.length === partitions ? sum(known, (bytes) => bytes) : undefined;
}
