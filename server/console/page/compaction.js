// The Compaction tab of a topic: how far each partition is cleaned, and cleaning it now.

import { call } from "./api.js";
import { badge, button, h, muted, prose, show } from "./dom.js";
import { input, openDialog } from "./form.js";
import { UNKNOWN, dateTime, duration, plural, size, sum } from "./format.js";
import { Table } from "./table.js";

/** Undefined unless every leader has answered. */
export function dirtyBytes(partitions) {
  if (!partitions.every((state) => state.compaction)) return undefined;
  return sum(partitions, (state) => state.compaction.dirty_bytes);
}

function stateOf(compaction) {
  const { failure, absent_node_ids: absent, waiting_for_node_ids: waiting } = compaction;
  if (failure) {
    return [badge("critical", `failed on node ${compaction.failed_node_id}`), h("small", {}, prose(failure))];
  }
  if (waiting.length > absent.length || Number(compaction.cleaned_on_leader) < Number(compaction.clean_point)) {
    return badge("notice", `running, ${Math.floor(compaction.progress_permille / 10)}%`);
  }
  if (absent.length === 0) return badge("good", "idle");
  return [badge("warning", `waits for node ${absent.join(", ")}`), h("small", {}, "New tombstones stay until then.")];
}

function lastPassOf({ last_pass_ms: end, last_pass_duration_ms: took, last_pass_removed_records: removed }) {
  if (Number(end) === 0) return muted("none");
  return [dateTime(end), h("small", {}, `${plural(removed, "record")} removed in ${duration(took)}`)];
}

function compact({ name, awaits_compaction: isFirst }) {
  openDialog({
    title: `Compact ${name}`,
    text: isFirst
      ? "From now on it keeps only the last record of each key, and refuses records without one. This cannot be undone."
      : "Every replica removes the records that newer ones of the same key have superseded.",
    fields: [isFirst && input("Type the topic's name to confirm", "typed", { required: true })],
    action: "Compact",
    danger: isFirst,
    async submit({ typed }) {
      if (isFirst && typed !== name) throw new Error(`Type ${name} to compact it.`);
      await call("Admin/CompactTopic", { topic: name });
      return `${name} is being compacted.`;
    },
  });
}

function introductionOf(topic) {
  if (topic.compacted) return "The last record of each key stays. Dirty is what came since compaction was last due.";
  if (topic.awaits_compaction) {
    return "This topic had its policy before there was compaction. It keeps old values until you compact it.";
  }
  return "This topic is not compacted. With cleanup.policy=compact it keeps only the last record of each key.";
}

export function compactionTab() {
  const bar = h("div", { class: "bar" });
  const list = h("div");
  const known = (cell) => (state) => (state.compaction ? cell(state.compaction) : UNKNOWN);
  const bytes = (title, field) => ({
    title,
    number: true,
    cell: known((compaction) => size(compaction[field])),
    sort: (state) => Number(state.compaction?.[field] ?? -1),
  });
  const table = new Table({
    label: "partitions",
    columns: [
      { title: "Partition", cell: (state) => state.partition, sort: (state) => state.partition },
      { title: "State", wide: true, cell: known(stateOf) },
      { title: "Last pass", cell: known(lastPassOf) },
      { title: "Cleaned to", number: true, cell: known((compaction) => compaction.cleaned_on_leader) },
      bytes("Size", "log_bytes"),
      bytes("Dirty", "dirty_bytes"),
    ],
  });
  list.append(table.element);
  return {
    content: [bar, list],
    update(topic, partitions) {
      show(
        bar,
        h("span", { class: "muted grow" }, introductionOf(topic)),
        (topic.compacted || topic.awaits_compaction) &&
          button("Compact now", () => compact(topic), { needs: "Admin/CompactTopic" }),
      );
      list.hidden = !topic.compacted;
      table.update(partitions);
    },
  };
}
