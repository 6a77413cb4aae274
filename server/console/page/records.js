// The Records tab of a topic: the form that says where to read and what to search for, and the Follow button.

import { button, h, route, show } from "./dom.js";
import { input, numberInput, onlyFor, select, timeInput, valuesOf } from "./form.js";
import { RecordList } from "./record_list.js";
import { SchemaRegistry } from "./schema_registry.js";

const MAX_MERGED_PARTITIONS = 256; // each takes a fetch before the first record can be shown

const lastAddresses = new Map(); // by topic: its query, for a user who comes back from another view

function queryFields(address) {
  const starts = [
    ["end", "The end"],
    ["start", "The beginning"],
    ["offset", "An offset"],
    ["time", "A time"],
  ];
  const isolations = [
    ["", "Committed only"],
    ["uncommitted", "Open and aborted too"],
  ];
  const from = select("From", "from", starts, address.get("from"));
  const partition = address.get("partition");
  return [
    select("Partition", "partition", partition ? [[partition, partition]] : []),
    from,
    onlyFor(from, ["offset"], numberInput("Offset", "offset", { min: 0, value: address.get("offset") ?? 0 })),
    onlyFor(from, ["time"], timeInput("time", address.get("time") ?? undefined)),
    select("Transactions", "isolation", isolations, address.get("isolation")),
    input("Search", "search", {
      type: "search",
      placeholder: "in keys, values and headers",
      value: address.get("search"),
    }),
  ];
}

/** The choice stays, even of a partition that the topic lacks: another one would show other records. */
function offerPartitions(field, count) {
  const chosen = field.selectedOptions[0]?.value;
  const values = new Set(count <= MAX_MERGED_PARTITIONS ? [""] : []);
  for (let partition = 0; partition < count; partition++) values.add(String(partition));
  if (chosen !== undefined) values.add(chosen);
  field.replaceChildren(
    ...Array.from(values, (value) => h("option", { value, selected: value === chosen }, value || "All")),
  );
}

class RecordsTab {
  #form = h("form", { class: "bar", onsubmit: (event) => this.#submit(event) });
  #follow = button("Follow", () => this.#toggleFollowing(), { title: "Show new records as they arrive" });
  #pause = h("span", { class: "warning", role: "status" });
  #notice = h("p", { class: "warning" });
  #output = h("div");
  #registry = new SchemaRegistry();
  #address; // with which the tab was opened
  #addressTime; // the text for its time in the form
  #topic;
  #query; // of the list; the form may have been edited since
  #list;
  #isFollowing = false;

  content = [this.#form, this.#notice, this.#output];

  constructor(address) {
    this.#address = address;
    this.#output.addEventListener("toggle", () => this.#showFollowing(), { capture: true });
  }

  update(topic, states) {
    const before = this.#topic;
    this.#topic = topic;
    if (!before) this.#buildForm();
    const count = topic.partitions.length;
    if (count !== before?.partitions.length) offerPartitions(this.#form.elements.partition, count);
    if (!before) {
      this.reload();
    } else if (topic.topic_id !== before.topic_id && this.#list) {
      show(this.#notice, "The topic was deleted, and another one has its name now. This list is of the new one.");
      this.#read();
    } else if (this.#isFollowing && !this.#list.isUnfolded) {
      if (this.#list.lacksPartitionOf(states)) this.#read();
      else this.#list.follow(states);
    }
  }

  reload = () => {
    if (!this.#topic || !this.#form.isConnected || !this.#form.reportValidity()) return;
    const query = valuesOf(this.#form);
    if (query.time) query.time = this.#millisecondsOf(query.time);
    if (this.#list || String(this.#address)) this.#keepInAddress(query);
    this.#query = query;
    this.#isFollowing &&= query.from === "end";
    show(this.#notice);
    this.#read();
  };

  close = () => this.#list?.close();

  #buildForm() {
    const rest = [h("button", {}, "Show"), h("span", { class: "grow" }), this.#pause, this.#follow];
    this.#form.append(...queryFields(this.#address), ...rest);
    if (this.#address.has("time")) this.#addressTime = this.#form.elements.time.value;
  }

  #submit(event) {
    event.preventDefault();
    this.reload();
  }

  /** The form cannot hold every time: it lacks milliseconds, and an hour occurs twice when clocks are set back. */
  #millisecondsOf(localTime) {
    return localTime === this.#addressTime ? Math.ceil(this.#address.get("time")) : new Date(localTime).getTime();
  }

  /** So that the query can be passed on. */
  #keepInAddress(query) {
    const address = new URLSearchParams(Object.entries(query).filter(([, value]) => value !== ""));
    history.replaceState(null, "", `${route("topics", this.#topic.name, "records")}?${address}`);
    lastAddresses.set(this.#topic.name, address);
  }

  #read() {
    this.close();
    this.#list = new RecordList(this.#topic, this.#query, this.#registry, () => this.#showFollowing());
    this.#output.replaceChildren(this.#list.element);
    this.#showFollowing();
  }

  #toggleFollowing() {
    this.#isFollowing = !this.#isFollowing;
    if (!this.#isFollowing) return this.#showFollowing();
    this.#form.elements.from.value = "end";
    this.#form.elements.from.dispatchEvent(new Event("change", { bubbles: true }));
    return this.reload();
  }

  #showFollowing() {
    const { canFollow, isUnfolded, hasFailed } = this.#list;
    this.#isFollowing &&= canFollow;
    this.#follow.setAttribute("aria-pressed", this.#isFollowing);
    const why = isUnfolded ? "while a record is unfolded" : hasFailed && "until reading works again";
    show(this.#pause, this.#isFollowing && why && `Paused ${why}`);
  }
}

export const recordsTab = (name, address) =>
  new RecordsTab(String(address) ? address : (lastAddresses.get(name) ?? address));
