// The Mirror tab of a topic: how far each partition's copy is behind its source, and why it has stopped.

import { call } from "./api.js";
import { badge, h, prose, show } from "./dom.js";
import { count, duration, ifKnown, plural } from "./format.js";
import { Table } from "./table.js";

const SILENT_MS = 45_000;

function stateOf(copy) {
  const state = (tone, word, why) => [badge(tone, word), h("small", {}, prose(why))];
  if (copy.stop_reason) return state("critical", "stopped", copy.stop_reason);
  if (Number(copy.silent_ms) >= SILENT_MS) {
    return state("warning", "silent", `No process has mirrored it for ${duration(copy.silent_ms)}.`);
  }
  if (copy.needs_verify) return state("warning", "unverified", "It may lack tombstones: run `jangada mirror verify`.");
  if (Number(copy.kept_end) > 0) {
    return state("warning", "mirroring", `It keeps the records below offset ${copy.kept_end}, which the source lacks.`);
  }
  if (Number(copy.skipped_offsets) > 0) {
    return state("warning", "mirroring", `The source deleted ${plural(copy.skipped_offsets, "offset")} too early.`);
  }
  return Number(copy.lag_records) < 0 ? badge("notice", "waiting") : badge("good", "mirroring");
}

function introductionOf(mirror) {
  if (!mirror) return "This topic is no mirror. jangada mirror run copies topics from Kafka or another Jangada.";
  if (!mirror.is_mirror) return "This topic was promoted, and takes producers.";
  if (!mirror.source_cluster_id) return "This topic was demoted. It refuses producers, and has no source yet.";
  const { lag_records: records, lag_ms: ms, unreported_partitions: unreported } = mirror.sum;
  const lag = unreported > 0 ? "whose lag is not known" : `${plural(records, "record")} and ${duration(ms)} behind`;
  return `A copy from the cluster ${mirror.source_cluster_id}, ${lag}. It refuses producers until it is promoted.`;
}

export function mirrorTab(name) {
  const bar = h("div", { class: "bar" });
  const list = h("div", { hidden: true });
  const figure = (title, field, format) => ({
    title,
    number: true,
    cell: (copy) => ifKnown(Number(copy[field]), format),
    sort: (copy) => Number(copy[field]),
  });
  const table = new Table({
    label: "partitions",
    columns: [
      { title: "Partition", cell: (copy) => copy.partition, sort: (copy) => copy.partition },
      { title: "State", wide: true, cell: stateOf },
      figure("End", "end_offset", String),
      figure("Lag", "lag_records", count),
      figure("Behind", "lag_ms", duration),
    ],
  });
  list.append(table.element);
  return {
    content: [bar, list],
    async update() {
      const {
        topics: [mirror],
        partitions,
      } = await call("Mirror/DescribeMirrors", { topics: [name], with_partitions: true });
      show(bar, h("span", { class: "muted grow" }, introductionOf(mirror)));
      list.hidden = !mirror?.is_mirror || !mirror.source_cluster_id;
      table.update(partitions);
    },
  };
}
