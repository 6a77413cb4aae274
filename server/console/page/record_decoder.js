// RecordDecoder: gives keys and values in Avro, Protobuf or a registry's JSON a reading as JSON text. It finds their
// schemas, and sends those that share one to the node's decoder (decode_api.h) together.
//
// A record gets `readings`: {key, value}, each undefined or {json, label, isGuess, note, hint}, of which any may be
// missing. A `note` says why a known schema did not decode it; a `hint` says which unknown schema it may name.

import { MAX_BODY_BYTES, post } from "./api.js";
import { fromBase64, fromText, printableText, toBase64 } from "./bytes.js";
import { FRAME_BYTES, mayBeProtobuf, schemaIdOf, splitProtobuf } from "./framing.js";

const PARTS = ["key", "value"];
const FORMAT_NAMES = new Map([
  ["AVRO", "Avro"],
  ["PROTOBUF", "Protobuf"],
  ["JSON", "JSON"],
]);
const MAX_DEATHS = 3; // of the decoder over one schema's values; each may cost the node a second
const PAUSE_MS = 10_000; // after a call has failed

const asSentenceEnd = (text) => text.trim().replace(/\.?$/, ".");

/** A way to decode a part. Attempts of the same `group` have the same `request`. */
const byNumbers = (data) => ({
  group: "numbers",
  request: { format: "FIELD_NUMBERS" },
  label: "Protobuf by field numbers",
  isGuess: true,
  data,
});

/** The reading of one key or value, and the attempts that are left to find it. */
class Reading {
  attempts = [];

  /** `name`: of the schema that the bytes name, if they do. */
  constructor(name) {
    this.name = name;
  }

  explain(why) {
    if (this.name) this.note ??= `${this.name}: ${asSentenceEnd(why)}`;
  }

  /** Takes the result of the first attempt. */
  take({ json, type, error }) {
    const { label, isGuess } = this.attempts.shift();
    if (json === undefined) this.explain(error);
    else Object.assign(this, { json, label: type ? `${label}, ${type}` : label, isGuess, attempts: [] });
  }
}

function framedReading(id, { format, sources, error }, bytes) {
  const name = format && `${FORMAT_NAMES.has(format) ? `${FORMAT_NAMES.get(format)} schema` : "Schema"} ${id}`;
  const reading = new Reading(name);
  // Many binary values begin with a zero, so an unknown id is no sign of a fault.
  if (!format) reading.hint = `The first bytes may name schema ${id}, but ${asSentenceEnd(error)}`;
  else if (error) reading.explain(error);
  const text = (format ?? "JSON") === "JSON" ? printableText(bytes) : null;
  if (text !== null && (format || /^[{[]/.test(text))) {
    return Object.assign(reading, { json: text, label: name });
  }
  const protobuf = (format ?? "PROTOBUF") === "PROTOBUF" ? splitProtobuf(bytes) : undefined;
  if (format === "JSON" || (format === "PROTOBUF" && !protobuf)) {
    reading.explain("the bytes do not fit the schema");
    return reading;
  }
  if (!sources && !protobuf) return reading;
  const { message, payload } = protobuf ?? { payload: bytes };
  const data = toBase64(payload);
  if (sources)
    reading.attempts.push({ group: `${id} ${message}`, request: { format, sources, message }, label: name, data });
  if (protobuf && data) reading.attempts.push(byNumbers(data));
  return reading;
}

const readingsOf = (record) => PARTS.map((part) => record.readings[part]).filter(Boolean);
const isUnfinished = (reading) => reading.attempts.length > 0;

export class RecordDecoder {
  /** How much text the node has sent. */
  characters = 0;
  /** Of the values that were not decoded, with a known schema and without: {count, note}, with the first one's note. */
  undecoded = { count: 0 };
  withoutSchema = { count: 0 };

  #topic;
  #registry;
  #signal;
  #deaths = new Map(); // how many, by group
  #pause; // {until, error}

  constructor(topic, registry, signal) {
    this.#topic = topic;
    this.#registry = registry;
    this.#signal = signal;
    registry.forgetDenial();
  }

  /** Gives the records their `readings`, which may be unfinished. */
  async prepare(records) {
    const idOf = (base64) => (base64 ? schemaIdOf(base64) : undefined);
    const ids = new Set(records.flatMap((record) => PARTS.map((part) => idOf(record[part]))).filter(Boolean));
    // A schema is registered before a record names it, so it is found in what the topic holds now.
    if ([...ids].some((id) => !this.#registry.has(id))) await this.#registry.catchUp(this.#signal);
    const schemas = new Map([...ids].map((id) => [id, this.#registry.find(id, this.#topic)]));
    function readingOf(base64) {
      const id = idOf(base64);
      if (id) return framedReading(id, schemas.get(id), fromBase64(base64).subarray(FRAME_BYTES));
      if (base64 && mayBeProtobuf(base64)) return Object.assign(new Reading(), { attempts: [byNumbers(base64)] });
      return undefined;
    }
    for (const record of records) record.readings = { key: readingOf(record.key), value: readingOf(record.value) };
  }

  /** Finishes the readings of `record`, and in the same calls as many as fit of the records that follow it. */
  async finish(record, following) {
    for (const reading of readingsOf(record)) {
      while (isUnfinished(reading)) {
        const { group } = reading.attempts[0];
        const alike = following.flatMap(readingsOf).filter((other) => other.attempts[0]?.group === group);
        const batch = [reading, ...alike];
        (await this.#resultsOf(batch.map((one) => one.attempts[0]))).forEach((result, i) => batch[i].take(result));
      }
    }
    const { json, note, hint } = record.readings.value ?? {};
    if (json !== undefined || !(note || hint)) return;
    const tally = note ? this.undecoded : this.withoutSchema;
    tally.count++;
    tally.note ??= note ?? hint;
  }

  /** The results of the first attempts: of one at least. */
  async #resultsOf(attempts) {
    const [{ group, request }] = attempts;
    const deaths = this.#deaths.get(group) ?? 0;
    if (deaths >= MAX_DEATHS)
      return attempts.map(() => ({ error: "the decoder has failed on too many of its values" }));
    if (performance.now() < this.#pause?.until) return attempts.map(() => this.#pause);
    let room = MAX_BODY_BYTES - fromText(JSON.stringify({ ...request, values: [] })).length;
    const values = attempts.map(({ data }) => data).filter((data) => (room -= `"",`.length + data.length) >= 0);
    if (values.length === 0) return [{ error: "the value and its schema are too large for the console" }];
    let results;
    try {
      results = await post("api/decode", { ...request, values });
    } catch (failure) {
      this.#pause = { until: performance.now() + PAUSE_MS, error: failure.message };
      results = [this.#pause];
    }
    this.#signal.throwIfAborted();
    if (results.at(-1).died) this.#deaths.set(group, deaths + 1);
    for (const { json } of results) this.characters += json?.length ?? 0;
    return results[0].all ? attempts.map(() => results[0]) : results;
  }
}
