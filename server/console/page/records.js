// The Records tab of a topic: where to read and what to search for, and the list of what was found.

import { COMMITTED, UNCOMMITTED, describePartitions, listOffsets } from "./api.js";
import { button, h, route, show } from "./dom.js";
import { input, numberInput, onlyFor, select, timeInput, valuesOf } from "./form.js";
import { count, plural } from "./format.js";
import { RecordDecoder } from "./record_decoder.js";
import { RecordReader } from "./record_reader.js";
import { recordHeading, recordRow } from "./record_row.js";
import { SchemaRegistry } from "./schema_registry.js";
import { Search } from "./search.js";
import { heldBack } from "./transactions.js";

const PAGE_RECORDS = 50;
const LEADER_WAIT_MS = 5000; // outlasts an election
const MAX_ROWS = 500;
const MAX_MERGED_PARTITIONS = 256; // each takes a fetch before the first record can be shown
const MAX_NAMED_HOLDERS = 3;

const isolationOf = (query) => (query.isolation === "uncommitted" ? UNCOMMITTED : COMMITTED);

function heldBackNotes(states) {
  const held = states.filter((state) => state.holding_transaction);
  const more = held.length - MAX_NAMED_HOLDERS;
  return [
    held.slice(0, MAX_NAMED_HOLDERS).map((state) => [`Partition ${state.partition} is `, heldBack(state), ". "]),
    more > 0 && `Transactions hold back ${count(more)} more.`,
  ];
}

/** The ranges of offsets that `query` asks for in partitions with these states. */
async function rangesOf(states, query) {
  const isolation = isolationOf(query);
  const atTime =
    query.from === "time" && (await listOffsets(states, { timestamp_ms: Math.max(0, query.time) }, isolation));
  return states.map(({ topic, partition, log_start_offset, high_watermark, holding_transaction: holder }, i) => {
    const end = Number(holder && isolation === COMMITTED ? holder.last_stable_offset : high_watermark);
    const wanted = atTime ? atTime[i] : Number(query.offset ?? 0);
    return { topic, partition, start: wanted < 0 ? end : Math.max(wanted, log_start_offset), end };
  });
}

/** The answer to one query: {from, offset, time, partition, isolation, search}. */
class Results {
  #rows = h("div");
  #error = h("p", { class: "error", role: "alert" });
  #held = h("p", { class: "warning" });
  #undecoded = h("p", { class: "warning" });
  #summary = h("span", { class: "muted grow", role: "status" });
  #more = button("More", () => this.#run(() => this.#readPage()), { hidden: true });
  #abort = new AbortController();
  #query;
  #search;
  #decoder;
  #isPartial = false; // some partitions are left out
  #reader;
  #ends; // by partition: the offset at which records are newer than the list
  #busy = false;

  element = h(
    "div",
    {},
    this.#error,
    this.#held,
    this.#undecoded,
    h("div", { class: "card" }, recordHeading(), this.#rows),
    h("div", { class: "bar below" }, this.#summary, this.#more),
  );

  constructor(topic, query, registry) {
    this.#query = query;
    this.#search = new Search(query.search);
    this.#decoder = new RecordDecoder(topic, registry, this.#abort.signal);
    this.#run(async () => {
      const ranges = await this.#rangesIn(await describePartitions([topic], LEADER_WAIT_MS));
      this.#ends = new Map(ranges.map(({ partition, end }) => [partition, end]));
      this.#reader = this.#readerOf(ranges);
      await this.#readPage();
    });
  }

  close() {
    this.#abort.abort();
  }

  /** Puts new records on top. More than a page of them replace the list, so that it has no gap. */
  addNewer(states) {
    if (!this.#ends) return;
    this.#run(async () => {
      const ranges = (await this.#rangesIn(states)).map((range) => ({
        ...range,
        start: Math.max(range.start, this.#ends.get(range.partition) ?? 0),
      }));
      const reader = this.#readerOf(ranges);
      const rows = [];
      for await (const record of reader.read(PAGE_RECORDS)) rows.push(recordRow(record, this.#search));
      for (const { partition, start, end } of ranges) this.#ends.set(partition, Math.max(start, end));
      if (!reader.done) this.#rows.replaceChildren();
      this.#rows.prepend(...rows);
      while (this.#rows.childElementCount > MAX_ROWS) this.#rows.lastChild.remove();
      this.#summary.textContent = `The newest ${plural(this.#rows.childElementCount, "record")}.`;
      this.#more.hidden = true;
    });
  }

  #rangesIn(states) {
    const chosen = states.filter(({ partition }) => ["", String(partition)].includes(this.#query.partition));
    const missing = chosen.filter((state) => !state.from_leader).map((state) => state.partition);
    this.#isPartial = missing.length > 0;
    show(this.#error, this.#isPartial && `Partitions without a leader are left out: ${missing.join(", ")}.`);
    show(this.#held, isolationOf(this.#query) === COMMITTED && heldBackNotes(chosen));
    return rangesOf(
      chosen.filter((state) => state.from_leader),
      this.#query,
    );
  }

  #readerOf(ranges) {
    const backwards = this.#query.from === "end";
    const isolation = isolationOf(this.#query);
    const { signal } = this.#abort;
    return new RecordReader(ranges, { backwards, isolation, search: this.#search, decoder: this.#decoder, signal });
  }

  async #readPage() {
    const { from, search } = this.#query;
    this.#summary.textContent = search ? "Searching…" : "Reading…";
    for await (const record of this.#reader.read(PAGE_RECORDS)) this.#rows.append(recordRow(record, this.#search));
    while (this.#rows.childElementCount > MAX_ROWS) this.#rows.firstChild.remove();
    const { count: undecoded, note } = this.#reader.undecoded;
    show(this.#undecoded, undecoded > 0 && `${plural(undecoded, "value")} could not be decoded. ${note}`);
    const shown = this.#rows.childElementCount;
    const none = this.#isPartial ? "What the partitions without a leader hold is not known." : "No records found.";
    this.#summary.textContent = [
      shown ? `${plural(shown, "record")}, ${from === "end" ? "newest" : "oldest"} first.` : none,
      search && `Searched ${count(this.#reader.scanned)}.`,
      shown && this.#reader.done && !this.#isPartial && "There are no more.",
    ]
      .filter(Boolean)
      .join(" ");
    this.#more.textContent = search ? "Search further" : "More";
    this.#more.hidden = this.#reader.done;
  }

  async #run(task) {
    if (this.#busy) return;
    this.#busy = true;
    try {
      await task();
    } catch (failure) {
      show(this.#error, failure.message);
      this.#summary.textContent = "Reading stopped; press Show to begin again.";
      this.#more.hidden = true;
    }
    this.#busy = false;
  }
}

function queryFields(partitions, address) {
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
  const choices = partitions.map(({ partition }) => [partition, partition]);
  if (partitions.length <= MAX_MERGED_PARTITIONS) choices.unshift(["", "All"]);
  return [
    select("Partition", "partition", choices, address.get("partition")),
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

export function recordsTab(name, address) {
  const form = h("form", { class: "bar" });
  const output = h("div");
  const follow = button("Follow", toggleFollowing, { title: "Show new records as they arrive" });
  const registry = new SchemaRegistry();
  let following = false;
  let results;

  function setFollowing(value) {
    following = value;
    follow.setAttribute("aria-pressed", value);
  }

  function toggleFollowing() {
    setFollowing(!following);
    if (!following) return;
    form.elements.from.value = "end";
    form.elements.from.dispatchEvent(new Event("change", { bubbles: true }));
    reload();
  }

  function reload() {
    if (!form.isConnected || !form.reportValidity()) return;
    const query = valuesOf(form);
    if (query.time) query.time = new Date(query.time).getTime();
    setFollowing(following && query.from === "end");
    // The address holds the query, so that it can be passed on.
    const parameters = new URLSearchParams(Object.entries(query).filter(([, value]) => value !== ""));
    if (results) history.replaceState(null, "", `${route("topics", name, "records")}?${parameters}`);
    results?.close();
    results = new Results(name, query, registry);
    output.replaceChildren(results.element);
  }

  form.onsubmit = (event) => {
    event.preventDefault();
    reload();
  };
  return {
    content: [form, output],
    update(topic, partitions) {
      if (!form.hasChildNodes()) {
        form.append(...queryFields(partitions, address), h("button", {}, "Show"), h("span", { class: "grow" }), follow);
        reload();
      } else if (following && !output.querySelector(".record[open]")) {
        // an open record is being read
        results.addNewer(partitions);
      }
    },
    reload,
    close: () => results?.close(),
  };
}
