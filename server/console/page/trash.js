// Deleting a topic, and the list of deleted topics that can still be brought back.

import { call } from "./api.js";
import { button, h, route } from "./dom.js";
import { input, openDialog } from "./form.js";
import { count, dateTime, duration, plural } from "./format.js";
import { Table } from "./table.js";

/** `offsets`: how many it holds, if that is known. */
export async function deleteTopic(name, offsets) {
  // Without an answer the dialog promises no way back.
  const keptMs = await call("Trash/ListTrash").then(
    (trash) => trash.retention_ms,
    () => 0,
  );
  openDialog({
    title: `Delete topic ${name}`,
    text: [
      offsets !== undefined && `It holds ${offsets > 0 ? "up to " : ""}${plural(offsets, "record")}. `,
      keptMs > 0
        ? `Its clients fail at once. It can be undeleted for up to ${duration(keptMs)}, while the disks have space.`
        : "Its clients fail at once, and its records are lost for good.",
    ],
    fields: [input("Type the topic's name to confirm", "name", { required: true })],
    action: "Delete",
    danger: true,
    async submit(values) {
      if (values.name !== name) throw new Error(`Type ${name} to delete the topic.`);
      await call("Admin/DeleteTopic", { name });
      location.hash = route("topics");
      return `Deleted topic ${name}.`;
    },
  });
}

function undeleteTopic({ name, topic_id }) {
  openDialog({
    title: `Undelete topic ${name}`,
    text: "It comes back with its settings and records.",
    fields: [
      input("Name", "name", { required: true, value: name, hint: "Change it if another topic has this name now." }),
    ],
    action: "Undelete",
    async submit(values) {
      await call("Trash/UndeleteTopic", { name, topic_id, new_name: values.name === name ? "" : values.name });
      return `Undeleted topic ${values.name}.`;
    },
  });
}

/** {element, refresh()}; hidden while the trash is empty. */
export function trashSection() {
  const table = new Table({
    label: "deleted topics",
    columns: [
      { title: "Topic", cell: (topic) => topic.name },
      { title: "Deleted", cell: (topic) => dateTime(topic.deleted_at_ms).slice(0, 19) },
      { title: "Partitions", number: true, cell: (topic) => count(topic.partitions) },
      { title: "", number: true, cell: (topic) => button("Undelete", () => undeleteTopic(topic)) },
    ],
  });
  const element = h("section", { hidden: true }, h("h2", {}, "Recently deleted"), table.element);
  return {
    element,
    async refresh() {
      const { topics } = await call("Trash/ListTrash");
      element.hidden = topics.length === 0;
      table.update(topics.reverse());
    },
  };
}
