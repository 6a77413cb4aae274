// RecordReader: reads ranges of several partitions as one sequence, forwards or backwards. Each partition keeps the
// order of its offsets; between partitions the timestamps decide. It fetches only as far as it is asked to read.
// Offsets have holes where transactions wrote and where compaction removed records, so a fetch may advance without
// a record. It goes on behind records that are deleted meanwhile, and after a failure it can be asked to read again.

import { COMMITTED, UNCOMMITTED, call, forEachLimited, listOffsets } from "./api.js";
import { sum } from "./format.js";

// Where one read() gives up; the next one continues from there.
const MAX_SCANNED_RECORDS = 100_000;
const MAX_SCANNED_BYTES = 64 << 20;
// Fetches begin small, for a quick first page, and grow for a search.
const FIRST_FETCH = { records: 16, bytes: 16 << 10 };
const LARGEST_FETCH = { records: 8192, bytes: 512 << 10 };
const MAX_DECODED_TOGETHER = 2000;
const MAX_BUFFERED_BYTES = 2 << 20; // of one partition; one record may be larger

const partsOf = (record) => [record.key, record.value, ...record.headers.map((header) => header.value)].filter(Boolean);
const bytesOf = (record) => sum(partsOf(record), (base64) => (base64.length * 3) / 4);

/** Where a partition with this state ends for a reader of committed records. */
export const stableEnd = (state) => Number(state.holding_transaction?.last_stable_offset ?? state.high_watermark);

/** A response with a record that has only its offset and `excess`, if the error is that it is too large. */
export function placeholderFor(error) {
  const [, offset, excess] = /The record at offset (\d+) has (\d+ (?:bytes|headers))/.exec(error.message) ?? [];
  if (!excess) throw error;
  return { records: [{ offset, excess, headers: [] }], next_offset: Number(offset) + 1 };
}

function explained(error, partition) {
  if (error.code === "UNKNOWN_TOPIC") error.message = "The topic has been deleted.";
  else if (error.code && !error.denied) error.message = `Partition ${partition} cannot be read: ${error.message}`;
  return error;
}

/** The unread part of one partition: `buffer`, whose last record comes next, and then the offsets [start, end). */
class Cursor {
  buffer = [];
  #step = FIRST_FETCH;
  #options;

  constructor({ topic, partition, start, end }, options) {
    Object.assign(this, { topic, partition, start, end });
    this.#options = options;
  }

  get needsFetch() {
    return this.buffer.length === 0 && this.start < this.end;
  }
  get nextTime() {
    return Number(this.buffer.at(-1).timestamp_ms);
  }

  async fetchForwards() {
    const { records, next } = await this.#fetch(this.start);
    this.buffer = records.reverse();
    this.start = next;
    this.#grow(records);
  }

  /** A log can only be read forwards, so this reads a window that ends where the last one began. */
  async fetchBackwards() {
    let first = Math.max(this.start, this.end - this.#step.records);
    let window = [];
    let wasHalved = false;
    for (let offset = first; offset < this.end;) {
      if (sum(window, bytesOf) > MAX_BUFFERED_BYTES) {
        // larger records than expected: halve what is left
        first = offset = Math.floor((offset + this.end) / 2);
        window = [];
        wasHalved = true;
      }
      const { records, next } = await this.#fetch(offset);
      window = window.concat(records);
      offset = next;
    }
    const offsets = this.end - first;
    this.buffer = window;
    this.end = first;
    this.#grow(window);
    // A hole may span billions of offsets: it is crossed in ever longer steps, and its edge found in ever shorter ones.
    if (window.length < offsets / 4) this.#step.records = wasHalved ? Math.ceil(offsets / 2) : 4 * offsets;
  }

  async #fetch(offset) {
    const { records, next } = await this.#fetchMarked(offset).catch((error) => this.#skipDeleted(offset, error));
    if (next <= offset) throw new Error(`Partition ${this.partition} has no record at offset ${offset} now.`);
    return { records: records.filter((record) => record.offset < Math.min(next, this.end)), next };
  }

  async #skipDeleted(offset, error) {
    if (error.code !== "OFFSET_OUT_OF_RANGE") throw explained(error, this.partition);
    const [earliest] = await listOffsets([this], { at: "OFFSET_AT_EARLIEST" });
    if (earliest > offset) this.#options.onTrim?.(this.partition);
    this.start = Math.max(this.start, earliest);
    return { records: [], next: earliest };
  }

  /**
   * A record that a reader of committed records does not get `isAborted`, or `isHeldBack` by an open transaction.
   * That reader's fetch comes first, so that a record which compaction removes in between is not taken for aborted.
   */
  async #fetchMarked(offset) {
    const committed = await this.#call(offset, COMMITTED);
    if (this.#options.isolation === COMMITTED) return committed;
    const { records, next } = await this.#call(offset, UNCOMMITTED);
    if (committed.isAtEnd) return { records: records.map((one) => ({ ...one, isHeldBack: true })), next };
    const offsets = new Set(committed.records.map((record) => record.offset));
    for (const record of records) record.isAborted = !offsets.has(record.offset);
    return { records, next: Math.min(next, committed.next) };
  }

  async #call(offset, isolation) {
    const { topic, partition } = this;
    const { topicId, signal } = this.#options;
    const request = { topic, topic_id: topicId, partition, offset, isolation, max_bytes: this.#step.bytes };
    for (;;) {
      const response = await call("Log/Fetch", request).catch(placeholderFor);
      signal.throwIfAborted();
      const next = Number(response.next_offset);
      const isAtEnd = offset >= ((isolation === COMMITTED && response.last_stable_offset) || response.high_watermark);
      // Far over a quota, the node answers after a pause and without records.
      if (next > offset || isAtEnd || !response.throttle_time_ms) return { records: response.records, next, isAtEnd };
    }
  }

  #grow(records) {
    const fitting = Math.ceil((LARGEST_FETCH.bytes * (records.length || 1)) / (sum(records, bytesOf) + 1));
    this.#step = {
      records: Math.min(4 * this.#step.records, LARGEST_FETCH.records, fitting),
      bytes: Math.min(4 * this.#step.bytes, LARGEST_FETCH.bytes),
    };
  }
}

export class RecordReader {
  /** How many records it has looked at. */
  scanned = 0;

  #ahead = []; // taken from the cursors, in their order
  #cursors;
  #options;

  /**
   * `ranges`: [{topic, partition, start, end}]. `options`: {isolation, search, signal}, and optionally {backwards,
   * decoder, topicId, onTrim(partition)}. The last is called when records were deleted before they were read.
   */
  constructor(ranges, options) {
    this.#cursors = ranges.map((range) => new Cursor(range, options));
    this.#options = options;
  }

  /** At most this many records are left. */
  get unread() {
    const unreadOf = ({ buffer, start, end }) => buffer.length + Math.max(0, end - start);
    return this.#ahead.length + sum(this.#cursors, unreadOf);
  }

  get done() {
    return this.unread === 0;
  }

  /** Fetches no more from these partitions. Returns those of them that had something left. */
  leaveOut(partitions) {
    const left = this.#cursors.filter(({ partition, start, end }) => start < end && partitions.includes(partition));
    for (const cursor of left) cursor.end = cursor.start;
    return left.map((cursor) => cursor.partition);
  }

  /** Yields the next records that match the search, up to `limit`, each with its `partition`. */
  async *read(limit) {
    const { search, decoder } = this.#options;
    const scanEnd = this.scanned + MAX_SCANNED_RECORDS;
    let found = 0;
    let bytes = 0;
    while (found < limit && this.scanned < scanEnd && bytes < MAX_SCANNED_BYTES) {
      if (this.#ahead.length === 0) await this.#takeAhead(search.isEmpty ? limit - found : Infinity);
      const record = this.#ahead.shift();
      if (!record) return;
      this.scanned++;
      bytes += bytesOf(record) + (decoder ? await this.#decode(record) : 0);
      if (!record.excess && !search.matches(record)) continue;
      found++;
      yield record;
    }
  }

  /** Takes up to `limit` records, as far as their order is known without a further fetch. */
  async #takeAhead(limit) {
    while (this.#cursors.some((cursor) => cursor.needsFetch)) await this.#fetch();
    const records = [];
    let cursor;
    while (records.length < Math.min(limit, MAX_DECODED_TOGETHER) && !cursor?.needsFetch) {
      cursor = this.#nextCursor();
      if (!cursor) break;
      records.push({ ...cursor.buffer.pop(), topic: cursor.topic, partition: cursor.partition });
    }
    await this.#options.decoder?.prepare(records);
    this.#ahead = records;
  }

  /** Resolves to the length of the text that this has added, to this record and to those ahead. */
  async #decode(record) {
    const { decoder } = this.#options;
    const before = decoder.characters;
    await decoder.finish(record, this.#ahead);
    return decoder.characters - before;
  }

  /** Fails only after all its fetches have ended, so that none of them runs beside those of the next try. */
  async #fetch() {
    let failure;
    await forEachLimited(
      this.#cursors.filter((cursor) => cursor.needsFetch),
      async (cursor) => {
        try {
          if (!failure) await (this.#options.backwards ? cursor.fetchBackwards() : cursor.fetchForwards());
        } catch (error) {
          failure ??= error;
        }
      },
    );
    if (failure) throw failure;
  }

  #nextCursor() {
    const sign = this.#options.backwards ? -1 : 1;
    let best;
    for (const cursor of this.#cursors) {
      if (cursor.buffer.at(-1)?.excess) return cursor; // its time is not known
      if (cursor.buffer.length && (!best || sign * cursor.nextTime < sign * best.nextTime)) best = cursor;
    }
    return best;
  }
}
