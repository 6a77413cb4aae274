// The Settings tab of a topic: its configs, adding partitions, and deleting it.

import { call } from "./api.js";
import { button, h, muted, show } from "./dom.js";
import { input, numberInput, openDialog } from "./form.js";
import { duration, plural, size } from "./format.js";
import { offsetCount } from "./partitions.js";
import { lossBy } from "./retention.js";
import { Table } from "./table.js";
import { deleteTopic } from "./trash.js";
import { withoutUnit } from "./units.js";

/** Listed even when they are not set. A test compares the defaults with the server's. */
const COMMON = [
  {
    key: "cleanup.policy",
    byDefault: "delete",
    help: "delete: by the two limits below. compact: only the last record of each key stays. Or compact,delete.",
  },
  { key: "retention.ms", byDefault: "604800000", help: "Older records are deleted; -1: never." },
  {
    key: "retention.bytes",
    byDefault: "-1",
    help: "A partition's oldest records beyond this size are deleted; -1: no limit.",
  },
  { key: "max.message.bytes", byDefault: "1048588", help: "The largest batch of records that is accepted." },
  {
    key: "message.timestamp.type",
    byDefault: "CreateTime",
    help: "CreateTime: the producer's clock. LogAppendTime: the leader's.",
  },
];

function valueCell({ key, value, byDefault, hidden }) {
  if (hidden) return muted("hidden: needs the right describe-configs");
  const inForce = value ?? byDefault;
  const format = key.endsWith(".ms") ? duration : key.endsWith(".bytes") && size;
  const notes = [format && inForce > 0 && format(inForce), value === undefined && "default"].filter(Boolean);
  return [h("code", {}, inForce), notes.length > 0 && muted(` (${notes.join(", ")})`)];
}

async function save(topic, key, value) {
  await call("Admin/AlterTopicConfigs", value ? { topic, set: { [key]: value } } : { topic, reset: [key] });
  return `${key} is now ${value || "at its default"}.`;
}

function confirmLoss(topic, key, value, loss) {
  openDialog({
    title: `Delete records of ${topic}`,
    text: loss,
    fields: [input("Type the topic's name to confirm", "name", { required: true })],
    action: "Delete records",
    danger: true,
    async submit({ name }) {
      if (name !== topic) throw new Error(`Type ${topic} to change ${key}.`);
      return save(topic, key, value);
    },
  });
}

function changeSetting(topic, setting = {}) {
  openDialog({
    title: `Change ${setting.key ?? "a setting"} of ${topic}`,
    text: setting.help,
    fields: [
      !setting.key && input("Setting", "key", { required: true, hint: "The names are Kafka's." }),
      input("Value", "value", {
        value: setting.value,
        placeholder: setting.key === "retention.ms" ? "topics.default_retention_ms, or else 7d" : setting.byDefault,
        hint: "Times and sizes take units, such as 7d or 1GiB. Leave it empty for the default.",
      }),
    ],
    action: "Save",
    async submit({ key = setting.key, value: written }) {
      const value = withoutUnit(key, written);
      const loss = await lossBy(topic, key, value);
      if (!loss) return save(topic, key, value);
      confirmLoss(topic, key, value, loss);
      return "";
    },
  });
}

function addPartitions({ name, partitions }) {
  const least = partitions.length + 1;
  openDialog({
    title: `Add partitions to ${name}`,
    text: "This cannot be undone. A key's new records may go to another partition than its old ones.",
    fields: [numberInput("Partitions in all", "total", { min: least, value: least })],
    action: "Add",
    async submit({ total }) {
      await call("Admin/CreatePartitions", { topic: name, total: Number(total) });
      return `${name} now has ${plural(total, "partition")}.`;
    },
  });
}

export function settingsTab(name) {
  const actions = h("div", { class: "bar below" });
  const needs = "Admin/AlterTopicConfigs";
  const change = (setting) =>
    button("Change", () => changeSetting(name, setting), { needs, "aria-label": `Change ${setting.key}` });
  const table = new Table({
    label: "settings",
    columns: [
      { title: "Setting", cell: ({ key, help }) => [h("code", {}, key), h("small", {}, help)] },
      { title: "Value", wide: true, cell: valueCell },
      { title: "", number: true, cell: change },
    ],
  });
  return {
    content: [table.element, actions],
    update(topic, partitions) {
      const keys = new Set([...COMMON.map(({ key }) => key), ...Object.keys(topic.configs).sort()]);
      const hidden = topic.configs_hidden;
      table.update(
        [...keys].map((key) => ({ key, value: topic.configs[key], hidden, ...COMMON.find((one) => one.key === key) })),
      );
      show(
        actions,
        button("Change another setting", () => changeSetting(name), { needs }),
        button("Add partitions", () => addPartitions(topic), { needs: "Admin/CreatePartitions" }),
        h("span", { class: "grow" }),
        button("Delete topic", () => deleteTopic(name, offsetCount(partitions)), {
          class: "danger",
          needs: "Admin/DeleteTopic",
        }),
      );
    },
  };
}
