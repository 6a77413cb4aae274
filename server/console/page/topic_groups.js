// The Groups tab of a topic: the consumer groups that read it, and how far behind they are in it.

import { call, forEachLimited } from "./api.js";
import { h, link, prose, show } from "./dom.js";
import { count } from "./format.js";
import { LAG_COLUMNS, groupState, listGroups, totalLagOf } from "./groups.js";
import { Table } from "./table.js";

// The API lists no groups by topic, so each group is asked. One that reads other topics is left alone for a while.
const RECHECK_MS = 30_000;
const MAX_ASKED_AT_ONCE = 200;

/** The group's row, or null if it does not read the topic. */
async function rowOf(topic, { group, state }) {
  if (state === "GROUP_STATE_EMPTY") {
    // This is much cheaper than measuring the group's lag, but fails while a transaction holds the group's offsets.
    const { offsets } = await call("ConsumerGroup/FetchOffsets", { group }).catch(() => ({}));
    if (offsets && !offsets.some((offset) => offset.topic === topic)) return null;
  }
  const described = await call("ConsumerGroup/DescribeGroup", { group });
  const partitions = described.partitions.filter((row) => row.topic === topic);
  if (partitions.length === 0) return null;
  const members = new Set(partitions.map((row) => row.member_id).filter(Boolean)).size;
  return { group, state: described.state, members, ...totalLagOf(partitions) };
}

export function groupsTab(name) {
  const answers = new Map(); // by group: {row, state, time}
  const warning = h("p", { class: "warning" });
  let gap;
  const table = new Table({
    label: "groups",
    columns: [
      { title: "Group", cell: (row) => link("groups", row.group), sort: (row) => row.group },
      { title: "State", cell: groupState },
      { title: "Members", number: true, cell: (row) => count(row.members) },
      ...LAG_COLUMNS,
    ],
    empty: () => (gap ? "Which groups read it is not known." : "No group reads this topic or has offsets in it."),
  });
  const ageOf = ({ group }) => performance.now() - (answers.get(group)?.time ?? -RECHECK_MS);
  function isDue(entry) {
    const last = answers.get(entry.group);
    return !last || last.row || last.state !== entry.state || ageOf(entry) >= RECHECK_MS;
  }
  return {
    content: [warning, table.element],
    async update() {
      const listed = await listGroups();
      const due = listed.groups.filter(isDue).sort((a, b) => ageOf(b) - ageOf(a));
      let failure;
      await forEachLimited(due.slice(0, MAX_ASKED_AT_ONCE), async (entry) => {
        try {
          // After one failure the rest would wait for the same coordinator.
          if (failure) return;
          answers.set(entry.group, { row: await rowOf(name, entry), state: entry.state, time: performance.now() });
        } catch (error) {
          if (error.notFound || error.denied) answers.set(entry.group, { state: entry.state, time: performance.now() });
          else failure = error;
        }
      });
      const unasked = listed.groups.filter(({ group }) => !answers.has(group)).length;
      gap = failure?.message ?? listed.gap ?? (unasked > 0 && `${count(unasked)} groups are still to be asked.`);
      show(warning, prose(gap));
      table.update(listed.groups.map(({ group }) => answers.get(group)?.row).filter(Boolean));
    },
  };
}
