// The first view: what is wrong now, the cluster's rates, its nodes, and the groups and queues furthest behind.

import { chart } from "./chart.js";
import { badge, h, link, prose, show, titleBar } from "./dom.js";
import { count, plural, size } from "./format.js";
import { LAG_COLUMNS } from "./groups.js";
import { fetchNodes } from "./node_list.js";
import { NODE_COLUMNS } from "./nodes.js";
import { QUEUE_COLUMNS, fetchQueues } from "./queues.js";
import { isLagComplete, status, totalLag, traffic } from "./status.js";
import { Table } from "./table.js";

const SHOWN_GROUPS = 5;
const SHOWN_QUEUES = 5;
const oldestFirst = (a, b) => b.causes.length - a.causes.length || b.oldest_age_ms - a.oldest_age_ms || b.dead - a.dead;
const worstFirst = (a, b) => b.missed_records - a.missed_records || b.lag_ms - a.lag_ms;

/** The sentences are the node's, the same that `jangada status` prints. */
function causeLines() {
  const line = (tone, label, text) => h("li", {}, badge(tone, label), h("span", {}, prose(text)));
  return [
    status.healthy && line("good", "healthy", status.summary.replace(/^healthy: /, "")),
    status.causes.map(({ severity, text }) => line(severity.toLowerCase(), severity.toLowerCase(), text)),
  ];
}

export function overview() {
  const subtitle = h("span");
  const causes = h("ul", { class: "causes card", "aria-label": "Status" }, h("li", {}, "Asking the nodes…"));
  const charts = h("div", { class: "charts" });
  const nodes = new Table({ label: "nodes", columns: NODE_COLUMNS, empty: "This node knows no cluster yet." });
  const groups = new Table({
    label: "groups",
    columns: [{ title: "Group", cell: (row) => link("groups", row.group) }, ...LAG_COLUMNS],
    empty: "No group's lag is known.",
  });
  const queues = new Table({ label: "queues", columns: QUEUE_COLUMNS });
  const queueSection = h("section", { hidden: true }, h("h2", {}, "Queues furthest behind"), queues.element);
  const groupSection = h("section", { hidden: true }, h("h2", {}, "Groups furthest behind"), groups.element);
  const bytesPerSecond = (value) => `${size(value)}/s`;
  return {
    content: [
      titleBar("Overview", subtitle),
      causes,
      charts,
      h(
        "div",
        { class: "columns" },
        h("section", {}, h("h2", {}, "Nodes"), nodes.element),
        groupSection,
      ),
      queueSection,
    ],
    async refresh() {
      nodes.update(await fetchNodes());
      const rows = await fetchQueues();
      queueSection.hidden = rows.length === 0;
      queues.update(rows.sort(oldestFirst).slice(0, SHOWN_QUEUES));
    },
    onStatusDenied(message) {
      show(causes, h("li", {}, prose(message)));
    },
    onStatus() {
      show(subtitle, `as node ${status.answered_by} sees the cluster`);
      show(causes, causeLines());
      show(
        charts,
        chart("Records in", traffic.produced_records, (value) => `${count(value)}/s`),
        chart("Bytes in", traffic.produced_bytes, bytesPerSecond),
        chart("Bytes out", traffic.fetched_bytes, bytesPerSecond),
        chart(isLagComplete() ? "Lag of all groups" : "Lag, as far as known", totalLag, (value) =>
          plural(value, "record"),
        ),
      );
      nodes.update();
      groupSection.hidden = false;
      groups.update([...status.groups].sort(worstFirst).slice(0, SHOWN_GROUPS));
    },
  };
}
