// Deleting a topic, and the list of deleted topics that can still be brought back.

import { call, describePartitions } from "./api.js";
import { button, h, route, show } from "./dom.js";
import { input, openDialog } from "./form.js";
import { count, dateTime, duration, plural } from "./format.js";
import { offsetCount } from "./partitions.js";
import { isAboutAsShown } from "./preview.js";
import { Table } from "./table.js";

/** `offsets`: how many it holds, if that is known. */
export function deleteTopic(name, offsets) {
  const fate = h("span");
  const lost = "Its records are lost for good.";
  call("Trash/ListTrash").then(
    ({ retention_ms: ms }) =>
      show(fate, ms > 0 ? `It can be undeleted for up to ${duration(ms)}, while the disks have space.` : lost),
    () => show(fate, lost), // without an answer the dialog promises no way back
  );
  openDialog({
    title: `Delete topic ${name}`,
    text: [
      offsets !== undefined && `It holds ${offsets > 0 ? "up to " : ""}${plural(offsets, "record")}. `,
      "Its clients fail at once. ",
      fate,
    ],
    fields: [input("Type the topic's name to confirm", "name", { required: true })],
    action: "Delete",
    danger: true,
    async check() {
      const now = offsets === undefined ? undefined : offsetCount(await describePartitions([name]));
      if (now === undefined || isAboutAsShown(now, offsets)) return;
      throw new Error(`It holds up to ${plural(now, "record")} now, so it was not deleted. Cancel, and look again.`);
    },
    next: () => route("topics"),
    async submit(values) {
      if (values.name !== name) throw new Error(`Type ${name} to delete the topic.`);
      await call("Admin/DeleteTopic", { name });
      return `Deleted topic ${name}.`;
    },
  });
}

const deletedAt = (topic) => dateTime(topic.deleted_at_ms).slice(0, 19);

function undeleteTopic(topic) {
  const { name, topic_id } = topic;
  openDialog({
    title: `Undelete topic ${name}`,
    text: `It was deleted at ${deletedAt(topic)}, and comes back with its settings and records.`,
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

const undeleteButton = (topic) => button("Undelete", () => undeleteTopic(topic), { needs: "Trash/UndeleteTopic" });

/** {element, refresh()}; hidden while the trash is empty. */
export function trashSection() {
  const table = new Table({
    label: "deleted topics",
    columns: [
      { title: "Topic", cell: (topic) => topic.name },
      { title: "Deleted", cell: deletedAt },
      { title: "Partitions", number: true, cell: (topic) => count(topic.partitions) },
      { title: "", number: true, cell: undeleteButton },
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
