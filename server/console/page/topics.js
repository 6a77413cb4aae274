// The list of topics. Only the leaders of the topics in view are asked for their state, so a long list costs no more
// than a short one.

import { call, describePartitions } from "./api.js";
import { Rate, sparkline } from "./chart.js";
import { badge, button, h, link, muted, route, show, titleBar } from "./dom.js";
import { input, numberInput, openDialog, parsePairs, textArea } from "./form.js";
import { count, ifKnown, size } from "./format.js";
import { endOffsets, healthOf, offsetCount } from "./partitions.js";
import { refreshNow } from "./refresh.js";
import { may } from "./rights.js";
import { refreshSizes, sizeOf } from "./sizes.js";
import { status } from "./status.js";
import { Table } from "./table.js";
import { trashSection } from "./trash.js";
import { withoutUnit } from "./units.js";

export const isInternal = (name) => ["__consumer_offsets", "__transaction_state"].includes(name);

/** The health of its partitions, and the causes of the status that name it. It is green only without any. */
export function topicState(name, partitions) {
  const health = healthOf(partitions);
  const causes = (status?.causes ?? [])
    .filter((cause) => cause.topics.includes(name))
    .map(({ severity, kind, text }) =>
      h("span", { title: text.replaceAll("`", "") }, badge(severity.toLowerCase(), kind.replaceAll("_", " "))),
    );
  const badges = causes.length > 0 && health.classList.contains("good") ? causes : [health, ...causes];
  return badges.map((one, i) => [i > 0 && " ", one]);
}

function createTopic() {
  openDialog({
    title: "Create a topic",
    fields: [
      input("Name", "name", { required: true, hint: "Letters, digits, dots, dashes and underscores." }),
      numberInput("Partitions", "partitions", { min: 1, value: 1, hint: "Can be raised later, but not reduced." }),
      numberInput("Replicas", "replicas", { min: 1, required: false, placeholder: "3, or as many as there are nodes" }),
      textArea("Settings", "configs", {
        placeholder: "retention.ms=7d",
        hint: "Optional; one name=value a line.",
      }),
    ],
    action: "Create",
    next: ({ name }) => route("topics", name.trim()),
    async submit(values) {
      const name = values.name.trim();
      await call("Admin/CreateTopic", {
        name,
        partitions: Number(values.partitions),
        replication_factor: Number(values.replicas),
        configs: Object.fromEntries(parsePairs(values.configs).map(([key, value]) => [key, withoutUnit(key, value)])),
      });
      return `Created topic ${name}.`;
    },
  });
}

/** A node that has not found its cluster lists no topics, though there may be some. */
const isUnknown = () => status && !status.partitions;

export function topicsView() {
  const subtitle = h("span");
  const create = button("Create topic", createTopic, { class: "primary", needs: "Admin/CreateTopic" });
  const trash = trashSection();
  let details = new Map(); // of the topics in view, by id: {name, partitions, rate}
  const detailCell = (cell) => (topic) => details.has(topic.topic_id) && cell(details.get(topic.topic_id));
  const countColumn = (title, valueOf) => ({
    title,
    number: true,
    cell: (topic) => count(valueOf(topic)),
    sort: valueOf,
  });
  const table = new Table({
    label: "topics",
    columns: [
      {
        title: "Topic",
        cell: ({ name }) => [link("topics", name), isInternal(name) && muted(" internal")],
        sort: (topic) => topic.name,
      },
      { title: "State", cell: detailCell(({ name, partitions }) => topicState(name, partitions)) },
      countColumn("Partitions", (topic) => topic.partitions),
      countColumn("Replicas", (topic) => topic.replication_factor),
      { title: "Offsets", number: true, cell: detailCell(({ partitions }) => ifKnown(offsetCount(partitions), count)) },
      {
        title: "Size",
        number: true,
        cell: (topic) => ifKnown(sizeOf(topic.name, topic.partitions), size),
        sort: (topic) => sizeOf(topic.name, topic.partitions) ?? -1,
      },
      {
        title: "Offsets per second",
        number: true,
        cell: detailCell(({ rate }) => [ifKnown(rate.last, count), sparkline(rate)]),
      },
    ],
    empty: () =>
      isUnknown()
        ? "This node does not know the topics now."
        : may("Admin/CreateTopic")
          ? "There are no topics yet. Create one with the button above."
          : "There are no topics that you may see.",
    filterBy: (topic) => topic.name,
    onBrowse: refreshNow,
  });
  return {
    content: [titleBar("Topics", subtitle, create), table.element, trash.element],
    async refresh() {
      const { topics } = await call("Admin/ListTopics");
      show(subtitle, (topics.length > 0 || !isUnknown()) && `${count(topics.length)} in all`);
      table.update(topics.sort((a, b) => isInternal(a.name) - isInternal(b.name)));
      const asked = table.visible;
      const states = await describePartitions(asked.map((topic) => topic.name));
      details = new Map(
        asked.map(({ name, topic_id }) => {
          const partitions = states.filter((state) => state.topic === name);
          const rate = details.get(topic_id)?.rate ?? new Rate();
          rate.observe(endOffsets(partitions));
          return [topic_id, { name, partitions, rate }];
        }),
      );
      table.update();
      await trash.refresh();
      await refreshSizes();
      table.update();
    },
  };
}
