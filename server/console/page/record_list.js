// RecordList: the records that answer one query, and what reading has left out. The list never has a gap: within a
// partition, every matching record between two rows is a row too.

import { COMMITTED, UNCOMMITTED, describePartitions, listOffsets } from "./api.js";
import { button, h, prose, show } from "./dom.js";
import { count, plural } from "./format.js";
import { RecordDecoder } from "./record_decoder.js";
import { RecordReader, stableEnd } from "./record_reader.js";
import { recordHeading, recordRow } from "./record_row.js";
import { Search } from "./search.js";
import { heldBack } from "./transactions.js";

const PAGE_RECORDS = 50;
const LEADER_WAIT_MS = 5000; // outlasts an election
const MAX_ROWS = 500;
const MAX_NAMED_HOLDERS = 3;

const isolationOf = (query) => (query.isolation === "uncommitted" ? UNCOMMITTED : COMMITTED);
const withoutLeader = (states) => states.filter((state) => !state.from_leader).map((state) => state.partition);
const sentences = (...parts) => parts.filter(Boolean).join(" ");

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
  return states.map((state, i) => {
    const end = isolation === COMMITTED ? stableEnd(state) : Number(state.high_watermark);
    const wanted = atTime ? atTime[i] : Number(query.offset ?? state.log_start_offset);
    return { topic: state.topic, partition: state.partition, start: wanted < 0 ? end : wanted, end };
  });
}

export class RecordList {
  /** False once the user has turned to older records, or may not read. */
  canFollow = true;

  #rows = h("div"); // each has its `record`
  #error = h("p", { class: "error", role: "alert" });
  #leaderless = h("p", { class: "error", role: "alert" });
  #held = h("p", { class: "warning" });
  #omissions = h("p", { class: "warning" });
  #summary = h("span", { class: "muted grow", role: "status" });
  #more = button("More", () => this.#readMore(), { hidden: true });

  #abort = new AbortController();
  #topic;
  #query;
  #onChange;
  #options; // of its readers

  #reader; // continues the list; undefined until it is needed, and after Follow has removed the last rows
  #ends = new Map(); // by partition: the offset at which records are newer than the list
  #trimmed = new Set(); // partitions
  #missing = []; // partitions without a leader
  #partitionCount;
  #scanned = 0;
  #dropped = 0; // rows, from the top
  #isPageDue = true; // a page was asked for, and is not complete
  #task; // that is running

  element = h(
    "div",
    {},
    [this.#error, this.#leaderless, this.#held, this.#omissions],
    h("div", { class: "card" }, recordHeading(), this.#rows),
    h("div", { class: "bar below" }, this.#summary, this.#more),
  );

  /** `query`: {from, offset, time, partition, isolation, search}. `onChange`: called when a read has ended. */
  constructor(topic, query, registry, onChange) {
    const { signal } = this.#abort;
    this.#topic = topic;
    this.#query = query;
    this.#onChange = onChange;
    this.#options = {
      topicId: topic.topic_id,
      backwards: query.from === "end",
      isolation: isolationOf(query),
      search: new Search(query.search),
      decoder: new RecordDecoder(topic.name, registry, signal),
      onTrim: (partition) => this.#trimmed.add(partition),
      signal,
    };
    this.#run(() => this.#readPage());
  }

  close() {
    this.#abort.abort();
  }

  get hasFailed() {
    return this.#error.hasChildNodes();
  }

  get isUnfolded() {
    return Boolean(this.#rows.querySelector(".record[open]"));
  }

  /** Whether a partition can be read that the list has left out. Its records may belong anywhere in the list. */
  lacksPartitionOf(states) {
    const isNew = (state) => state.from_leader && !this.#ends.has(state.partition);
    return !this.#isPageDue && this.#chosen(states).some(isNew);
  }

  /** Requires a query from the end, and !lacksPartitionOf(states). */
  follow(states) {
    this.#run(() => (this.#isPageDue ? this.#readPage() : this.#addNewer(states)));
  }

  async #readMore() {
    if (!this.#isPageDue) {
      this.canFollow = false;
      await this.#task; // of Follow
    }
    this.#run(() => this.#readPage());
  }

  /** Does nothing while another task runs. */
  #run(task) {
    this.#task ??= this.#report(task).finally(() => (this.#task = undefined));
  }

  async #report(task) {
    try {
      await task();
      show(this.#error);
    } catch (failure) {
      show(this.#error, prose(failure.message));
      if (failure.denied) this.#clear();
    }
    this.#showOmissions();
    this.#showSummary();
    this.#onChange();
  }

  #clear() {
    this.#rows.replaceChildren();
    this.#reader = undefined;
    this.#scanned = this.#dropped = 0;
    this.#isPageDue = true;
    this.canFollow = false;
  }

  get #records() {
    return Array.from(this.#rows.children, (row) => row.record);
  }

  #chosen(states) {
    return states.filter(({ partition }) => ["", String(partition)].includes(this.#query.partition));
  }

  #rangesIn(states) {
    const chosen = this.#chosen(states);
    this.#partitionCount = states.length;
    if (chosen.length === 0) throw new Error(`The topic has no partition ${this.#query.partition}; choose another.`);
    this.#showMissing(withoutLeader(chosen));
    show(this.#held, heldBackNotes(chosen));
    return rangesOf(
      chosen.filter((state) => state.from_leader),
      this.#query,
    );
  }

  #showMissing(partitions) {
    this.#missing = partitions.sort((a, b) => a - b);
    const text = `Partitions without a leader are left out: ${partitions.join(", ")}.`;
    show(this.#leaderless, partitions.length > 0 && text);
  }

  /** A reader that begins after the last row of each partition. */
  async #newReader() {
    const rangesNow = async (waitMs) => this.#rangesIn(await describePartitions([this.#topic.name], waitMs));
    const ranges = await rangesNow(LEADER_WAIT_MS).catch((failure) => {
      if (this.#query.from !== "time") throw failure;
      return rangesNow(); // without a partition that has lost its leader while the time was looked up
    });
    const lastListed = new Map(this.#records.map(({ partition, offset }) => [partition, Number(offset)]));
    for (const range of ranges) {
      if (!this.#ends.has(range.partition)) this.#ends.set(range.partition, range.end);
      range.end = lastListed.get(range.partition) ?? this.#ends.get(range.partition);
    }
    return new RecordReader(ranges, this.#options);
  }

  async *#pageOf(reader, size = PAGE_RECORDS) {
    const before = reader.scanned;
    try {
      for await (const record of reader.read(size)) {
        yield Object.assign(recordRow(record, this.#options.search), { record });
      }
    } finally {
      this.#scanned += reader.scanned - before;
    }
  }

  async #readPage() {
    this.#isPageDue = true;
    show(this.#summary, this.#options.search.isEmpty ? "Reading…" : "Searching…");
    this.#reader ??= await this.#newReader();
    await this.#readUntil(this.#rows.childElementCount + PAGE_RECORDS);
    for (; this.#rows.childElementCount > MAX_ROWS; this.#dropped++) this.#rows.firstChild.remove();
    this.#isPageDue = false;
  }

  /** Until the list has so many rows. A partition that loses its leader meanwhile does not hold up the others. */
  async #readUntil(rows) {
    try {
      for await (const row of this.#pageOf(this.#reader, rows - this.#rows.childElementCount)) this.#rows.append(row);
    } catch (failure) {
      if (!failure.retriable) throw failure;
      const lost = this.#reader.leaveOut(withoutLeader(await describePartitions([this.#topic.name])));
      if (lost.length === 0) throw failure;
      for (const partition of lost) this.#ends.delete(partition); // so that Follow notices its return
      this.#showMissing([...this.#missing, ...lost]);
      await this.#readUntil(rows);
    }
  }

  /** Puts new records on top. More than a page of them replace the list. */
  async #addNewer(states) {
    const ranges = await this.#rangesIn(states);
    const starts = new Map(this.#ends);
    // A record that was held back is read again once it is known whether it was aborted.
    for (const { partition, offset, isHeldBack } of this.#records) {
      if (isHeldBack && offset < stableEnd(states[partition] ?? {})) starts.set(partition, Number(offset));
    }
    for (const range of ranges) range.start = starts.get(range.partition);
    const reader = new RecordReader(ranges, this.#options);
    const rows = [];
    for await (const row of this.#pageOf(reader)) rows.push(row);
    if (this.isUnfolded) return;
    for (const { partition, start, end } of ranges) this.#ends.set(partition, Math.max(start, end));
    const isReplaced = ({ record }) => !reader.done || record.offset >= starts.get(record.partition);
    for (const row of [...this.#rows.children].filter(isReplaced)) row.remove();
    this.#rows.prepend(...rows);
    if (!reader.done || this.#rows.childElementCount > MAX_ROWS) this.#reader = undefined;
    while (this.#rows.childElementCount > MAX_ROWS) this.#rows.lastChild.remove();
  }

  #showOmissions() {
    const { count: undecoded, note } = this.#options.decoder.undecoded;
    const trimmed = [...this.#trimmed].sort((a, b) => a - b);
    const where = `partition${trimmed.length > 1 ? "s" : ""} ${trimmed.join(", ")}`;
    const text = sentences(
      !this.#reader && !this.#isPageDue && "Follow has dropped or skipped older records; read on at the list's end.",
      trimmed.length > 0 && `Records of ${where} were deleted before they could be read.`,
      undecoded > 0 && `${plural(undecoded, "value")} could not be decoded. ${note}`,
    );
    show(this.#omissions, text || undefined);
  }

  #showSummary() {
    const isSearch = !this.#options.search.isEmpty;
    this.#more.hidden = !this.#isPageDue && Boolean(this.#reader?.done);
    show(this.#more, this.#isPageDue ? "Try again" : isSearch ? "Search further" : "More");
    show(this.#summary, this.#isPageDue ? "Reading has stopped." : this.#summaryText(isSearch));
  }

  #summaryText(isSearch) {
    const { backwards, decoder } = this.#options;
    const found = this.#rows.childElementCount + this.#dropped;
    const isDone = this.#reader?.done;
    const isPartial = this.#missing.length > 0;
    const { partition } = this.#query;
    const partitions = this.#partitionCount;
    const none = isDone ? "No records found." : "No records found so far.";
    const { count: unknown, note } = decoder.withoutSchema;
    return sentences(
      found > 0 && `${plural(found, "record")}, ${backwards ? "newest" : "oldest"} first.`,
      found === 0 && (isPartial ? "What the partitions without a leader hold is not known." : none),
      this.#dropped > 0 && `The list keeps ${MAX_ROWS}, and has dropped the first ${count(this.#dropped)}.`,
      isSearch && `Searched ${count(this.#scanned)}.`,
      isSearch && this.#reader && !isDone && `Paused with up to ${count(this.#reader.unread)} left to search.`,
      found > 0 && isDone && !isPartial && "There are no more.",
      partition && partitions > 1 && `Only partition ${partition} of the ${count(partitions)} was read.`,
      isSearch && unknown > 0 && `${plural(unknown, "value")} could be searched only as bytes. ${note}`,
    );
  }
}
