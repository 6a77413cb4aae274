// A queue's dead records, of one partition at a time: each with its reason and its contents. Chosen ones are redriven
// or discarded.

import { UNCOMMITTED, call } from "./api.js";
import { button, h, muted, show } from "./dom.js";
import { openDialog } from "./form.js";
import { plural, sum } from "./format.js";
import { placeholderFor } from "./record_reader.js";
import { recordRow } from "./record_row.js";
import { Search } from "./search.js";

const PAGE_RECORDS = 20;
const NO_SEARCH = new Search("");

/** A line that unfolds into the record, or says why it cannot be read. */
async function contentsOf({ topic, partition }, offset) {
  try {
    const request = { topic, partition, offset, isolation: UNCOMMITTED, max_bytes: 1 };
    const [record] = (await call("Log/Fetch", request).catch(placeholderFor)).records;
    if (record?.offset !== offset) return muted(`Offset ${offset}: compaction has removed the record.`);
    return recordRow({ ...record, topic, partition, readings: {} }, NO_SEARCH);
  } catch (error) {
    return muted(`Offset ${offset}: ${error.message}`);
  }
}

export class DeadRecords {
  #queue;
  #places = []; // rows of DescribeQueue
  #place;
  #from = 0;
  #shown = ""; // what the list was made of; a refresh must not fold its records or clear the choice
  #chosen = new Set();
  #choice = h("select", { "aria-label": "Partition", onchange: () => this.#turnTo(0) });
  #rows = h("div", { class: "card", "aria-label": "dead records" });
  #pages = h("span");
  element = h(
    "section",
    { hidden: true },
    h("h2", {}, "Dead records"),
    h(
      "div",
      { class: "bar" },
      this.#choice,
      h("span", { class: "grow" }),
      button("Redrive chosen", () => this.#resolve("Redrive")),
      button("Discard chosen", () => this.#resolve("Discard"), { class: "danger" }),
    ),
    this.#rows,
    h("div", { class: "bar below" }, this.#pages),
  );

  constructor(queue) {
    this.#queue = queue;
  }

  /** `partitions`: of DescribeQueue. */
  async update(partitions) {
    const nameOf = ({ topic, partition }) => `${topic}/${partition}`;
    const places = partitions.filter((row) => row.dead > 0);
    const names = places.map(nameOf);
    if (String(names) !== String(this.#places.map(nameOf))) {
      const chosen = this.#choice.value;
      show(
        this.#choice,
        names.map((name) => h("option", { value: name, selected: name === chosen }, name)),
      );
      if (!names.includes(chosen)) this.#from = 0;
    }
    this.#places = places;
    this.element.hidden = places.length === 0;
    if (places.length > 0) await this.#turnTo(this.#from);
  }

  async #turnTo(from) {
    const { topic, partition } = this.#places[this.#choice.selectedIndex];
    this.#from = from;
    const listed = await call("Queue/ListDeadRecords", { queue: this.#queue, topic, partition, from_offset: from });
    if (listed.records.length === 0 && from > 0) return this.#turnTo(0);
    const records = listed.records.slice(0, PAGE_RECORDS);
    const next = listed.records[PAGE_RECORDS]?.offset;
    const shown = JSON.stringify([topic, partition, records, next]);
    if (shown === this.#shown) return undefined;
    this.#shown = shown;
    const contents = await Promise.all(records.map(({ offset }) => contentsOf({ topic, partition }, offset)));
    if (shown !== this.#shown) return undefined;
    const isSamePlace = this.#place?.topic === topic && this.#place?.partition === partition;
    const stay = records.map(({ offset }) => offset).filter((offset) => isSamePlace && this.#chosen.has(offset));
    this.#chosen = new Set(stay);
    this.#place = { topic, partition };
    // Not show(): it would keep the boxes and the unfolded records, for other offsets.
    this.#rows.replaceChildren(...records.map((record, i) => h("div", {}, this.#choiceOf(record), contents[i])));
    show(
      this.#pages,
      from > 0 && button("First page", () => this.#turnTo(0)),
      next && button("Next page", () => this.#turnTo(next)),
    );
    return undefined;
  }

  #choiceOf({ offset, reason }) {
    const onchange = ({ target }) => (target.checked ? this.#chosen.add(offset) : this.#chosen.delete(offset));
    const box = h("input", { type: "checkbox", checked: this.#chosen.has(offset), onchange });
    return h("label", { class: "dead-choice" }, box, `Offset ${offset}: `, reason || muted("no reason was given"));
  }

  #resolve(action) {
    const offsets = [...this.#chosen].map((offset) => ({ first: offset, last: offset }));
    const { topic, partition } = this.#place;
    const discards = action === "Discard";
    openDialog({
      title: `${action} ${plural(offsets.length, "dead record")}`,
      text: discards ? "They can no longer be redriven. The topic keeps them." : "They are delivered again.",
      action,
      danger: discards,
      submit: async () => {
        if (offsets.length === 0) throw new Error("Tick the records in the list first.");
        const places = { topic, partitions: [partition] };
        const request = { queue: this.#queue, places, offsets, action: action.toUpperCase() };
        const { partitions } = await call("Queue/ResolveDeadRecords", request);
        const [{ error, still_dead: left, stop_cause: cause }] = partitions;
        if (error) throw new Error(error.message);
        if (left > 0) throw new Error(`${plural(left, "record")} left: ${cause}.`);
        const done = sum(partitions, (row) => (discards ? row.discarded : row.redriven));
        return `${discards ? "Discarded" : "Redrove"} ${plural(done, "record")}.`;
      },
    });
  }
}
