// How many records a change of a topic's settings would delete.

import { call, listOffsets } from "./api.js";
import { count, duration, plural, size, sum } from "./format.js";

const DEFAULT_RETENTION_MS = "604800000";
const SOON_MS = 60_000; // what expires so soon after the change is as good as deleted by it

/** Infinity: no limit. What is no number limits nothing, since the node refuses it. */
function limitsOf(configs) {
  const deletes = (configs["cleanup.policy"] ?? "delete").includes("delete");
  const limit = (text) => (deletes && /^\s*\d+\s*$/.test(text) ? Number(text) : Infinity);
  return { ms: limit(configs["retention.ms"] ?? DEFAULT_RETENTION_MS), bytes: limit(configs["retention.bytes"]) };
}

/** Bytes a record, in the topic's replicas on this node; undefined where those do not tell. */
async function recordBytes(name, held) {
  const { replicas } = await call("Maintenance/DescribeReplicas").catch(() => ({ replicas: [] }));
  const here = replicas.filter(({ topic, partition }) => topic === name && held[partition] > 0);
  return sum(here, (one) => one.log_bytes) / sum(here, (one) => held[one.partition]) || undefined;
}

/** "about 5 of its 7 records"; undefined where none is deleted. */
async function countLoss({ name, partitions }, { ms, bytes }) {
  const all = partitions.map((_, partition) => ({ topic: name, partition }));
  const starts = await listOffsets(all, { at: "OFFSET_AT_EARLIEST" });
  const held = (await listOffsets(all, { at: "OFFSET_AT_LATEST" })).map((end, i) => end - starts[i]);
  const oldest = { timestamp_ms: Math.max(0, Date.now() + SOON_MS - ms) };
  const kept = ms < Infinity ? await listOffsets(all, oldest) : starts;
  const each = bytes < Infinity ? await recordBytes(name, held) : 1;
  const fitting = each ? Math.floor(bytes / each) : 0;
  const lost = sum([...held.keys()], (i) => Math.max(kept[i] < 0 ? held[i] : kept[i] - starts[i], held[i] - fitting));
  if (lost === 0) return undefined;
  return `${each ? "about" : "up to"} ${count(lost)} of its ${plural(sum(held, Number), "record")}`;
}

/** A topic that awaits compaction goes on waiting where it gets the same policy again. */
function startsCompaction({ compacted, awaits_compaction: awaits, configs }, policy) {
  if (compacted || !policy.includes("compact")) return false;
  return !awaits || policy.includes("delete") !== configs["cleanup.policy"].includes("delete");
}

/** What a reset of retention.ms leads to. Rejects if the user may not read the node's options. */
async function defaultRetention() {
  const { options } = await call("Admin/DescribeConfig");
  return options.find(({ key }) => key === "topics.default_retention_ms")?.value || DEFAULT_RETENTION_MS;
}

/** A sentence on what is deleted if `key` becomes `value` (empty: its default); undefined where nothing is. */
export async function lossBy(name, key, value) {
  const [topic] = (await call("Admin/DescribeTopics", { names: [name] })).topics;
  if (topic.configs_hidden && key === "cleanup.policy") {
    return `The retention of ${name} is hidden from you, and may delete its records for good.`;
  }
  if (key === "retention.ms" && !value) {
    return defaultRetention().then(
      (byDefault) => retentionLoss(topic, key, byDefault),
      () => `The cluster's default retention cannot be read, and may delete the records of ${name} for good.`,
    );
  }
  const compaction =
    key === "cleanup.policy" &&
    startsCompaction(topic, value ?? "") &&
    `${name} would keep only the last record of each key, for good, and refuse records without a key.`;
  return [compaction, await retentionLoss(topic, key, value)].filter(Boolean).join(" ") || undefined;
}

async function retentionLoss(topic, key, value) {
  const configs = topic.configs_hidden ? { "retention.ms": "-1" } : topic.configs;
  const before = limitsOf(configs);
  const after = limitsOf({ ...configs, [key]: value || undefined });
  const ms = after.ms < before.ms ? after.ms : Infinity;
  const bytes = after.bytes < before.bytes ? after.bytes : Infinity;
  const keeps = [
    ms < Infinity && `the last ${ms < 1000 ? `${ms} ms` : duration(ms)}`,
    bytes < Infinity && `${size(bytes)} a partition`,
  ].filter(Boolean);
  if (keeps.length === 0) return undefined;
  // A cluster in trouble must still take the change.
  const loss = await countLoss(topic, { ms, bytes }).catch(() => "an unknown number of its records");
  return loss && `${topic.name} would keep only ${keeps.join(" and ")}. This deletes ${loss} for good.`;
}
