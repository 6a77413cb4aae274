// A queue's dead records, of one partition at a time: each with its reason and its contents. Chosen ones are redriven
// or discarded. Only the user changes the partition, and rows and ticks never outlast it.

import { UNCOMMITTED, call, requireSameTopic } from "./api.js";
import { button, h, muted, prose, show } from "./dom.js";
import { openDialog } from "./form.js";
import { count, plural } from "./format.js";
import { placeholderFor } from "./record_reader.js";
import { recordHeading, recordRow } from "./record_row.js";
import { refreshNow } from "./refresh.js";
import { Search } from "./search.js";

const PAGE_RECORDS = 20;
const NO_SEARCH = new Search("");

// A place is {queue, topic, topic_id, partition}.
const nameOf = ({ topic, partition }) => `${topic}/${partition}`;
const note = (text) => h("p", { class: "muted" }, prose(text));

async function listDead({ queue, topic, partition }, from) {
  return (await call("Queue/ListDeadRecords", { queue, topic, partition, from_offset: from })).records;
}

/** Puts a line that unfolds into the record into `row`. What cannot be read is tried again at the next refresh. */
async function readContents({ topic, topic_id, partition }, row) {
  const { offset } = row;
  try {
    const request = { topic, topic_id, partition, offset, isolation: UNCOMMITTED, max_bytes: 1 };
    const [record] = (await call("Log/Fetch", request).catch(placeholderFor)).records;
    row.contents.replaceChildren(
      record?.offset === offset
        ? recordRow({ ...record, topic, partition, readings: {} }, NO_SEARCH)
        : note("Compaction has removed the record."),
    );
    row.isRead = true;
  } catch (error) {
    row.contents.replaceChildren(note(error.message));
  }
}

/** The first of the ascending `offsets` that is not dead; undefined if all are. */
async function firstNotDead(place, offsets) {
  if (offsets.length === 0) return undefined;
  const dead = new Set((await listDead(place, offsets[0])).map(({ offset }) => offset));
  const unseen = offsets.filter((offset) => !dead.has(offset));
  return unseen[0] === offsets[0] ? offsets[0] : firstNotDead(place, unseen);
}

async function resolve({ queue, topic, partition }, offsets, action) {
  const { partitions } = await call("Queue/ResolveDeadRecords", {
    queue,
    places: { topic, partitions: [partition] },
    offsets: offsets.map((offset) => ({ first: offset, last: offset })),
    action: action.toUpperCase(),
  });
  const [{ error, still_dead: left, stop_cause: cause, discarded, redriven }] = partitions;
  if (error) throw new Error(error.message);
  if (left > 0) throw new Error(`${plural(left, "record")} left: ${cause}.`);
  return action === "Discard" ? `Discarded ${plural(discarded, "record")}.` : `Redrove ${plural(redriven, "record")}.`;
}

export class DeadRecords {
  #places = [];
  #page; // {place, from, rows}; an answer for another page is dropped
  #chosen = new Set(); // offsets in the page's place, also on its other pages
  #choice = h("select", {
    "aria-label": "Partition",
    onchange: () => this.#browse(this.#places[this.#choice.selectedIndex], 0),
  });
  #actions = h("span");
  #list = h("div");
  #pages = h("span");
  element = h(
    "section",
    { hidden: true },
    h("h2", {}, "Dead records"),
    h("div", { class: "bar" }, this.#choice, h("span", { class: "grow" }), this.#actions),
    h("div", { class: "card", "aria-label": "dead records" }, recordHeading(), this.#list),
    h("div", { class: "bar below" }, this.#pages),
  );

  /** `partitions`: all of the queue's, as places with `dead` or `silent`. */
  async update(partitions) {
    const shown = partitions.find((place) => this.#page && nameOf(place) === nameOf(this.#page.place));
    this.#places = partitions.filter((place) => place.dead > 0 || place === shown);
    this.element.hidden = !this.#places.some((place) => place.dead > 0 || place.silent);
    if (this.element.hidden) {
      this.#page = undefined;
      return;
    }
    const place = shown ?? this.#places[0];
    if (!this.#shows(place)) this.#turnTo(place, 0);
    show(
      this.#choice,
      this.#places.map((one) => h("option", {}, nameOf(one))),
    );
    this.#choice.selectedIndex = this.#places.indexOf(place);
    await this.#load(this.#page);
  }

  #shows({ topic_id, partition }) {
    return this.#page?.place.topic_id === topic_id && this.#page?.place.partition === partition;
  }

  #turnTo(place, from) {
    if (!this.#shows(place)) this.#chosen = new Set();
    this.#page = { place, from, rows: [] };
    this.#list.replaceChildren(note("Reading…"));
    show(this.#pages);
    this.#showChosen();
  }

  #browse(place, from) {
    this.#turnTo(place, from);
    refreshNow();
  }

  async #load(page) {
    const { place, from } = page;
    let empty = "This partition has no dead records.";
    const listed = await listDead(place, from).catch((error) => {
      if (!error.denied) throw error;
      empty = error.message; // the rest of the view needs only the right to describe
      return [];
    });
    if (page !== this.#page) return;
    if (listed.length === 0 && from > 0) {
      this.#browse(place, 0);
      return;
    }
    const next = listed[PAGE_RECORDS]?.offset;
    const kept = ({ offset, reason }) => page.rows.find((row) => row.offset === offset && row.reason === reason);
    const rows = listed.slice(0, PAGE_RECORDS).map((record) => kept(record) ?? this.#rowOf(record));
    for (const { offset } of page.rows) if (!listed.some((one) => one.offset === offset)) this.#chosen.delete(offset);
    if (rows.length === 0) {
      this.#list.replaceChildren(note(empty));
    } else if (rows.length !== page.rows.length || rows.some((row, i) => row !== page.rows[i])) {
      // Not show(): it would keep the ticks and the unfolded records, for other offsets.
      this.#list.replaceChildren(...rows.map((row) => row.element));
    }
    page.rows = rows;
    this.#showChosen();
    show(
      this.#pages,
      from > 0 && [button("First page", () => this.#browse(place, 0)), " "],
      next && button("Next page", () => this.#browse(place, next)),
    );
    await Promise.all(rows.filter((row) => !row.isRead).map((row) => readContents(place, row)));
  }

  #rowOf({ offset, reason }) {
    const onchange = ({ target }) => {
      if (target.checked) this.#chosen.add(offset);
      else this.#chosen.delete(offset);
      this.#showChosen();
    };
    const box = h("input", { type: "checkbox", onchange });
    const why = reason || muted("no reason was given");
    const choice = h("label", { class: "dead-choice" }, box, `Offset ${offset}: `, why);
    const contents = h("div");
    return { offset, reason, box, contents, element: h("div", { class: "dead-record" }, choice, contents) };
  }

  #showChosen() {
    for (const { box, offset } of this.#page.rows) box.checked = this.#chosen.has(offset);
    const attributes = { disabled: this.#chosen.size === 0, needs: "Queue/ResolveDeadRecords" };
    show(
      this.#actions,
      muted(`${count(this.#chosen.size)} chosen `),
      button("Redrive chosen", () => this.#confirm("Redrive"), attributes),
      " ",
      button("Discard chosen", () => this.#confirm("Discard"), { ...attributes, class: "danger" }),
    );
  }

  #confirm(action) {
    const { place } = this.#page;
    const chosen = this.#chosen;
    const offsets = [...chosen].sort((a, b) => a - b);
    const discards = action === "Discard";
    openDialog({
      title: `${action} ${plural(offsets.length, "dead record")} of queue ${place.queue}`,
      text: [
        `Topic ${place.topic}, partition ${place.partition}, offset ${offsets.join(", ")}. `,
        discards ? "They can no longer be redriven. The topic keeps them." : "They are delivered again.",
      ],
      action,
      danger: discards,
      async check() {
        await requireSameTopic({ name: place.topic, topic_id: place.topic_id });
        const offset = await firstNotDead(place, offsets);
        if (offset === undefined) return;
        chosen.delete(offset);
        throw new Error(`Offset ${offset} is no longer dead, so nothing was changed. Cancel, and choose again.`);
      },
      async submit() {
        const report = await resolve(place, offsets, action);
        chosen.clear();
        return report;
      },
    });
  }
}
