// One topic: its figures and its tabs. A tab is {content, update(topic, partitions), reload(), close()}; the last two
// are optional.

import { call, describePartitions, requireSameTopic } from "./api.js";
import { Rate, Series, chart } from "./chart.js";
import { compactionTab, dirtyBytes } from "./compaction.js";
import { button, h, route, show, titleBar } from "./dom.js";
import { count, plural, size } from "./format.js";
import { mirrorTab } from "./mirror.js";
import { endOffsets, offsetCount, partitionsTab, replicasOf } from "./partitions.js";
import { produceRecord } from "./produce.js";
import { recordsTab } from "./records.js";
import { settingsTab } from "./settings.js";
import { refreshSizes, sizeOf } from "./sizes.js";
import { groupsTab } from "./topic_groups.js";
import { isInternal, topicState } from "./topics.js";

const TABS = [
  { id: "records", title: "Records", open: recordsTab },
  { id: "partitions", title: "Partitions", open: partitionsTab },
  { id: "groups", title: "Groups", open: groupsTab },
  { id: "compaction", title: "Compaction", open: compactionTab },
  { id: "mirror", title: "Mirror", open: mirrorTab },
  { id: "settings", title: "Settings", open: settingsTab },
];

let figures = {}; // of the last topic shown, so that its charts survive a change of tab

function chartsOf(topic, partitions) {
  const id = `${topic.topic_id} ${topic.compacted}`;
  if (figures.id !== id) figures = { id, rate: new Rate(), level: new Series() };
  figures.rate.observe(endOffsets(partitions));
  figures.level.add(topic.compacted ? dirtyBytes(partitions) : offsetCount(partitions));
  return [
    chart("Offsets added", figures.rate, (value) => `${count(value)}/s`),
    topic.compacted ? chart("Dirty", figures.level, size) : chart("Offsets kept", figures.level, count),
  ];
}

function summaryOf(topic, partitions) {
  const offsets = offsetCount(partitions);
  const bytes = sizeOf(topic.name, partitions.length);
  const facts = [
    plural(partitions.length, "partition"),
    replicasOf(partitions),
    ...(topic.is_mirror ? ["mirror"] : []),
    topic.compacted ? "compacted" : offsets === undefined ? "offsets unknown" : plural(offsets, "offset"),
    bytes === undefined ? "size unknown" : size(bytes),
  ];
  return [topicState(topic.name, partitions), facts.map((fact) => [" · ", h("span", { class: "fact" }, fact)])];
}

export function topicView(name, tabId, query) {
  const tabs = TABS.filter(({ id }) => !isInternal(name) || id === "partitions");
  const current = tabs.find(({ id }) => id === tabId) ?? tabs[0];
  const tab = current.open(name, query);
  const subtitle = h("span");
  const actions = h("span");
  const charts = h("div", { class: "charts below" });
  let shown; // the topic
  const links = tabs.map(({ id, title }) =>
    h("a", { href: route("topics", name, id), "aria-current": id === current.id && "page" }, title),
  );
  return {
    content: [titleBar(name, subtitle, actions), h("nav", { "aria-label": "Topic" }, links), ...tab.content, charts],
    async refresh() {
      const [
        {
          topics: [topic],
        },
        partitions,
      ] = await Promise.all([call("Admin/DescribeTopics", { names: [name] }), describePartitions([name])]);
      shown = topic;
      show(subtitle, summaryOf(topic, partitions));
      const takesRecords = !isInternal(name) && !topic.is_mirror;
      show(
        actions,
        takesRecords &&
          button("Produce record", () => produceRecord(topic, tab.reload), { class: "primary", needs: "Log/Produce" }),
      );
      show(charts, chartsOf(topic, partitions));
      await Promise.all([tab.update(topic, partitions), refreshSizes()]);
      show(subtitle, summaryOf(topic, partitions));
    },
    dialogCheck() {
      const topic = shown;
      return topic && (() => requireSameTopic(topic));
    },
    close: tab.close,
  };
}
