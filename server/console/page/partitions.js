// The partitions of a topic: what their states add up to, their table, and moving their leaders and replicas.

import { call } from "./api.js";
import { badge, button, h, prose } from "./dom.js";
import { input, openDialog, select } from "./form.js";
import { UNKNOWN, count, ifKnown, plural, sum } from "./format.js";
import { changeUnlessWarned } from "./preview.js";
import { Table } from "./table.js";
import { heldBack } from "./transactions.js";

/** The worst first. */
const PROBLEMS = [
  { health: "PARTITION_WITHOUT_LEADER", tone: "critical", text: "without leader" },
  { health: "PARTITION_READ_ONLY", tone: "critical", text: "read-only" },
  { health: "PARTITION_SHORT_OF_REPLICAS", tone: "warning", text: "short of replicas" },
];

export function healthOf(partitions) {
  for (const { health, tone, text } of PROBLEMS) {
    const affected = partitions.filter((state) => state.health === health).length;
    if (affected) return badge(tone, partitions.length > 1 ? `${count(affected)} ${text}` : text);
  }
  return partitions.some((state) => state.reassigning) ? badge("notice", "moving") : badge("good", "healthy");
}

/**
 * The offsets between start and end, which include markers and aborted records. Undefined unless every leader has
 * answered, and for a compacted topic, where most may be empty.
 */
export function offsetCount(partitions) {
  if (!partitions.every((state) => state.from_leader && !state.compaction)) return undefined;
  return sum(partitions, (state) => state.high_watermark - state.log_start_offset);
}

/** "3 replicas", or "1 to 3 replicas" where the partitions differ. */
export function replicasOf(partitions) {
  const counts = partitions.map((state) => state.desired_replicas.length);
  const [least, most] = [Math.min(...counts), Math.max(...counts)];
  return (least < most ? `${least} to ` : "") + plural(most, "replica");
}

/** [partition, end offset] pairs, of those whose leader has answered. */
export function endOffsets(partitions) {
  return partitions
    .filter((state) => state.from_leader)
    .map((state) => [state.partition, Number(state.high_watermark)]);
}

const inSync = (state) =>
  state.desired_replicas.filter((id) => !state.problems.some((problem) => problem.node_id === id));
const successors = (state) => (state.from_leader ? inSync(state).filter((id) => id !== state.leader_node_id) : []);

function moveLeader(state) {
  const {
    topic,
    partition,
    leader_node_id: leader,
    desired_replicas: [preferred],
  } = state;
  const choices = successors(state).map((id) => [id, `Node ${id}${id === preferred ? " (preferred)" : ""}`]);
  openDialog({
    title: `Move the leader of partition ${partition} of ${topic}`,
    text: `Node ${leader} leads now. The new leader becomes the preferred one; no records are copied.`,
    fields: [select("New leader", "node", choices)],
    action: "Move",
    async submit({ node }) {
      // A mere transfer would be undone at once, because leadership returns to the first replica.
      const { replicas } = (await call("Admin/DescribeTopics", { names: [topic] })).topics[0].partitions[partition];
      const others = replicas.filter((id) => id !== Number(node));
      if (others.length === replicas.length) throw new Error(`Node ${node} no longer has a replica; choose another.`);
      await call("Admin/MovePartition", { topic, partition, replicas: [Number(node), ...others] });
      return `Partition ${partition} is being handed to node ${node}.`;
    },
  });
}

function changeReplicas({ topic, partition, desired_replicas: current }) {
  openDialog({
    title: `Change the replicas of partition ${partition} of ${topic}`,
    text: [
      "New replicas copy the partition at full speed. For all partitions, at a bounded speed: ",
      h("code", {}, `jangada topic alter ${topic} --replicas N`),
    ],
    fields: [input("Nodes", "nodes", { value: current.join(", "), hint: "The preferred leader first." })],
    action: "Change",
    async submit({ nodes }, signal) {
      if (!/^\d+([ ,]+\d+)*$/.test(nodes.trim())) throw new Error("Write the nodes' ids, such as 1, 2, 3.");
      const replicas = nodes.match(/\d+/g).map(Number);
      return changeUnlessWarned(
        "Admin/MovePartition",
        { topic, partition, replicas },
        {
          signal,
          title: `Drop replicas of partition ${partition} of ${topic}`,
          action: "Drop replicas",
          worst: "The partition may be left with fewer replicas.",
          done: () => `Partition ${partition} is moving to ${replicas.join(", ")}.`,
        },
      );
    },
  });
}

function actionsFor(state) {
  const needs = "Admin/MovePartition";
  return [
    button("Move leader", () => moveLeader(state), { needs, disabled: successors(state).length === 0 }),
    " ",
    button("Change replicas", () => changeReplicas(state), { needs }),
  ];
}

export function partitionsTab() {
  const fromLeader = (cell) => (state) => (state.from_leader ? cell(state) : UNKNOWN);
  const table = new Table({
    label: "partitions",
    columns: [
      { title: "Partition", cell: (state) => state.partition, sort: (state) => state.partition },
      {
        title: "State",
        wide: true,
        cell: (state) => [
          healthOf([state]),
          h("small", {}, prose(state.why.replace(/^Short of replicas: /, ""))),
          state.holding_transaction && h("small", {}, heldBack(state)),
        ],
        sort: (state) => state.health,
      },
      {
        title: "Leader",
        cell: fromLeader((state) => `node ${state.leader_node_id}`),
        sort: (state) => state.leader_node_id,
      },
      { title: "Replicas", cell: (state) => state.desired_replicas.join(", ") },
      { title: "In sync", cell: fromLeader((state) => inSync(state).join(", ")) },
      { title: "Start offset", number: true, cell: fromLeader((state) => state.log_start_offset) },
      { title: "End offset", number: true, cell: fromLeader((state) => state.high_watermark) },
      {
        title: "Offsets",
        number: true,
        cell: (state) => ifKnown(offsetCount([state]), count),
        sort: (state) => offsetCount([state]) ?? -1,
      },
      { title: "", number: true, cell: actionsFor },
    ],
  });
  return { content: [table.element], update: (topic, partitions) => table.update(partitions) };
}
