// RecordReader: reads ranges of several partitions as one sequence, forwards or backwards. Each partition keeps the
// order of its offsets; between partitions the timestamps decide. It fetches only as far as it is asked to read.
// Offsets have holes where transactions wrote and where compaction removed records, so a fetch may advance without
// a record.

import { call, forEachLimited } from "./api.js";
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

/** A response with a record that has only its offset and `excess`, if the error is that it is too large. */
export function placeholderFor(error) {
  const [, offset, excess] = /The record at offset (\d+) has (\d+ (?:bytes|headers))/.exec(error.message) ?? [];
  if (!excess) throw error;
  return { records: [{ offset, excess, headers: [] }], next_offset: Number(offset) + 1 };
}

/** The unread part of one partition: `buffer`, whose last record comes next, and then the offsets [start, end). */
class Cursor {
  buffer = [];
  #step = FIRST_FETCH;

  constructor({ topic, partition, start, end }, isolation) {
    Object.assign(this, { topic, partition, start, end, isolation });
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
  async fetchBackwards(signal) {
    let first = Math.max(this.start, this.end - this.#step.records);
    let window = [];
    let wasHalved = false;
    for (let offset = first; offset < this.end;) {
      signal.throwIfAborted();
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
    const { topic, partition, isolation } = this;
    const request = { topic, partition, offset, isolation, max_bytes: this.#step.bytes };
    const response = await call("Log/Fetch", request).catch(placeholderFor);
    const next = Number(response.next_offset);
    if (next <= offset)
      throw new Error(`Partition ${partition} has no record at offset ${offset} now; press Show again.`);
    return { records: response.records.filter((record) => record.offset < this.end), next };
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
  /** Of the values that name a schema and were not decoded: {count, note}, with the note of the first. */
  undecoded = { count: 0 };

  #ahead = []; // taken from the cursors, in their order
  #cursors;
  #options;

  /** `ranges`: [{topic, partition, start, end}]. `options`: {backwards, isolation, search, signal, decoder?}. */
  constructor(ranges, options) {
    this.#cursors = ranges.map((range) => new Cursor(range, options.isolation));
    this.#options = options;
  }

  get done() {
    return (
      this.#ahead.length === 0 && this.#cursors.every((cursor) => cursor.buffer.length === 0 && !cursor.needsFetch)
    );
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
    const { json, note } = record.readings.value ?? {};
    if (note && json === undefined) this.undecoded = { note, ...this.undecoded, count: this.undecoded.count + 1 };
    return decoder.characters - before;
  }

  async #fetch() {
    const { backwards, signal } = this.#options;
    await forEachLimited(
      this.#cursors.filter((cursor) => cursor.needsFetch),
      async (cursor) => {
        await (backwards ? cursor.fetchBackwards(signal) : cursor.fetchForwards());
        signal.throwIfAborted();
      },
    );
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
