// One topic: its figures and three tabs. A tab is {content, update(topic, partitions), reload(), close()}; the last two
// are optional.

import { call, describePartitions } from "./api.js";
import { Rate, Series, chart } from "./chart.js";
import { button, h, route, show, titleBar } from "./dom.js";
import { count, plural } from "./format.js";
import { endOffsets, healthOf, partitionsTab, recordCount } from "./partitions.js";
import { produceRecord } from "./produce.js";
import { recordsTab } from "./records.js";
import { settingsTab } from "./settings.js";
import { isInternal } from "./topics.js";

const TABS = [
  { id: "records", title: "Records", open: recordsTab },
  { id: "partitions", title: "Partitions", open: partitionsTab },
  { id: "settings", title: "Settings", open: settingsTab },
];

let figures = {}; // of the last topic shown, so that its charts survive a change of tab

function chartsOf(topic, partitions) {
  if (figures.id !== topic.topic_id) figures = { id: topic.topic_id, rate: new Rate(), records: new Series() };
  figures.rate.observe(endOffsets(partitions));
  const records = recordCount(partitions);
  if (records !== undefined) figures.records.add(records);
  return [
    chart("Records in", figures.rate, (value) => `${count(value)}/s`),
    chart("Records kept", figures.records, count),
  ];
}

export function topicView(name, tabId, query) {
  const tabs = TABS.filter(({ id }) => !isInternal(name) || id === "partitions");
  const current = tabs.find(({ id }) => id === tabId) ?? tabs[0];
  const tab = current.open(name, query);
  const subtitle = h("span");
  const actions = h("span");
  const charts = h("div", { class: "charts" });
  const links = tabs.map(({ id, title }) =>
    h("a", { href: route("topics", name, id), "aria-current": id === current.id && "page" }, title),
  );
  return {
    content: [titleBar(name, subtitle, actions), charts, h("nav", { "aria-label": "Topic" }, links), ...tab.content],
    async refresh() {
      const [
        {
          topics: [topic],
        },
        partitions,
      ] = await Promise.all([call("Admin/DescribeTopics", { names: [name] }), describePartitions([name])]);
      show(
        subtitle,
        healthOf(partitions),
        ` · ${plural(partitions.length, "partition")} · ${plural(topic.replication_factor, "replica")}`,
      );
      show(
        actions,
        !isInternal(name) && button("Produce record", () => produceRecord(topic, tab.reload), { class: "primary" }),
      );
      show(charts, chartsOf(topic, partitions));
      tab.update(topic, partitions);
    },
    close: tab.close,
  };
}
