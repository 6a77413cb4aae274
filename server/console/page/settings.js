// The Settings tab of a topic: its configs, adding partitions, and deleting it.

import { button, h, muted, show } from "./dom.js";
import { input, numberInput, openDialog } from "./form.js";
import { duration, plural, size } from "./format.js";
import { offsetCount } from "./partitions.js";
import { changeUnlessWarned } from "./preview.js";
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
  if (key === "cleanup.policy" && value?.trim() === "") return muted("empty: every record stays");
  const inForce = value ?? byDefault;
  const format = key.endsWith(".ms") ? duration : key.endsWith(".bytes") && size;
  const notes = [format && inForce > 0 && format(inForce), value === undefined && "default"].filter(Boolean);
  return [h("code", {}, inForce), notes.length > 0 && muted(` (${notes.join(", ")})`)];
}

/** The limits of retention apply only if the policy includes delete. An empty policy includes nothing. */
function helpOf({ key, help }, configs) {
  const policy = configs["cleanup.policy"] ?? "delete";
  const isIdle = key.startsWith("retention.") && !policy.includes("delete");
  return isIdle ? "It has no effect, because cleanup.policy does not include delete." : help;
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
    async submit({ key = setting.key, value: written }, signal) {
      const value = withoutUnit(key, written);
      const change = value ? { topic, set: { [key]: value } } : { topic, reset: [key] };
      return changeUnlessWarned("Admin/AlterTopicConfigs", change, {
        signal,
        title: `Delete records of ${topic}`,
        action: "Delete records",
        worst: `It may delete all records of ${topic} permanently.`,
        topic,
        done: () => `${key} is now ${value || "at its default"}.`,
      });
    },
  });
}

function addPartitions({ name, partitions }) {
  const least = partitions.length + 1;
  openDialog({
    title: `Add partitions to ${name}`,
    text: "This cannot be undone.",
    fields: [numberInput("Partitions in all", "total", { min: least, value: least })],
    action: "Add",
    submit: ({ total }, signal) =>
      changeUnlessWarned(
        "Admin/CreatePartitions",
        { topic: name, total: Number(total) },
        {
          signal,
          title: `Move the keys of ${name}`,
          action: "Move keys",
          worst: "If the records have keys, a key's new records may go to another partition than its old ones.",
          topic: name,
          done: () => `${name} now has ${plural(total, "partition")}.`,
        },
      ),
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
      const settings = [...keys].map((key) => COMMON.find((one) => one.key === key) ?? { key });
      const { configs } = topic;
      table.update(settings.map((one) => ({ ...one, hidden, value: configs[one.key], help: helpOf(one, configs) })));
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
