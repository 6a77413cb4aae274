// SchemaRegistry: the schemas that a schema registry keeps in the topic _schemas, in Confluent's format. It reads the
// topic with the viewer's rights, and later only what was added.

import { COMMITTED, describePartitions } from "./api.js";
import { fromBase64, toText } from "./bytes.js";
import { RecordReader, stableEnd } from "./record_reader.js";
import { Search } from "./search.js";

const TOPIC = "_schemas";
const LEADER_WAIT_MS = 5000;
const MAX_RECORDS = 100_000;
const MAX_BASE64_CHARACTERS = (64 << 20) * (4 / 3);
const MAX_SOURCES = 200; // a schema and all that it refers to

const versionKey = (subject, version) => `${version} ${subject}`;
/** Of the subject ":.sales:orders-value" it is ":.sales:". Each context has its own ids. */
const contextOf = (subject) => subject.match(/^:\.[^:]*:/)?.[0] ?? "";

function parsed(base64) {
  try {
    return JSON.parse(toText(fromBase64(base64)));
  } catch {
    return undefined;
  }
}

export class SchemaRegistry {
  #versions = new Map(); // by versionKey
  #keysById = new Map();
  #ends = new Map(); // by partition: the offset up to which it is read
  #records = 0;
  #characters = 0;
  #obstacle; // why a schema may be missing although the registry has it
  #isDenied = false;

  has(id) {
    return this.#versionsOf(id).length > 0;
  }

  /** Lets catchUp try again after the viewer was denied. Each try is a line in the audit log. */
  forgetDenial() {
    this.#isDenied = false;
  }

  /** Reads what is new in the topic. It fails only if `signal` is aborted; find() reports other failures. */
  async catchUp(signal) {
    if (this.#isDenied || this.#isFull) return;
    try {
      const states = await describePartitions([TOPIC], LEADER_WAIT_MS);
      this.#obstacle = states.some((state) => !state.from_leader) ? `${TOPIC} has no leader` : undefined;
      for (const state of states) if (state.from_leader) await this.#read(state, signal);
      if (this.#isFull) this.#obstacle = `${TOPIC} is too large to be read to its end`;
    } catch (failure) {
      signal.throwIfAborted();
      this.#isDenied = failure.denied;
      if (failure.denied) this.#obstacle = `you may not read the topic ${TOPIC}`;
      else if (failure.notFound) this.#obstacle = `there is no topic ${TOPIC} that you may read`;
      else this.#obstacle = `${TOPIC} cannot be read: ${failure.message.replaceAll("`", "")}`;
    }
  }

  /**
   * {format, sources} of the schema with which a record of `topic` names `id`, or {error}. In `sources` each schema
   * follows those that it refers to.
   */
  find(id, topic) {
    const versions = this.#versionsOf(id);
    const version =
      versions.find(({ subject }) => subject.startsWith(`${contextOf(subject)}${topic}-`)) ??
      versions.find(({ subject }) => !contextOf(subject)) ??
      versions[0];
    if (!version) return { error: this.#obstacle ?? `it is not in ${TOPIC}` };
    if (version.format === "JSON") return { format: "JSON" };
    try {
      const sources = [];
      this.#collect(version, `schema ${id}`, sources, new Set());
      return { format: version.format, sources };
    } catch (failure) {
      return { format: version.format, error: failure.message };
    }
  }

  get #isFull() {
    return this.#records >= MAX_RECORDS || this.#characters >= MAX_BASE64_CHARACTERS;
  }

  #versionsOf(id) {
    const keys = [...(this.#keysById.get(id) ?? [])];
    return keys.map((key) => this.#versions.get(key)).filter((version) => version?.id === id);
  }

  #collect(version, name, sources, seen) {
    for (const reference of version.references) {
      const subject = String(reference?.subject);
      const key = versionKey(contextOf(subject) ? subject : contextOf(version.subject) + subject, reference?.version);
      const seenAs = `${key} ${reference?.name}`;
      if (seen.has(seenAs)) continue;
      if (seen.add(seenAs).size >= MAX_SOURCES) throw new Error(`it refers to ${MAX_SOURCES} schemas or more`);
      const target = this.#versions.get(key);
      if (!target)
        throw new Error(`it refers to version ${reference?.version} of ${subject}, which is not in ${TOPIC}`);
      this.#collect(target, String(reference.name), sources, seen);
    }
    sources.push({ name, text: version.text });
  }

  async #read(state, signal) {
    const { partition, log_start_offset } = state;
    const start = Math.max(Number(log_start_offset), this.#ends.get(partition) ?? 0);
    const end = stableEnd(state);
    const options = { isolation: COMMITTED, search: new Search(""), signal };
    const reader = new RecordReader([{ topic: TOPIC, partition, start, end }], options);
    while (!reader.done) {
      for await (const record of reader.read(Infinity)) {
        if (this.#isFull) return;
        this.#apply(record);
        this.#ends.set(partition, Number(record.offset) + 1);
      }
    }
  }

  /** A version that is only marked as deleted stays, as in the registry: old records still name it. */
  #apply(record) {
    this.#records++;
    this.#characters += (record.key?.length ?? 0) + (record.value?.length ?? 0);
    const { keytype, subject, version } = parsed(record.key) ?? {};
    if (keytype !== "SCHEMA" || typeof subject !== "string" || typeof version !== "number") return;
    const key = versionKey(subject, version);
    if (record.value === undefined) this.#versions.delete(key);
    const { id, schema: text, schemaType, references } = parsed(record.value) ?? {};
    if (typeof text !== "string") return;
    const format = typeof schemaType === "string" ? schemaType : "AVRO";
    this.#versions.set(key, { id, subject, format, text, references: Array.isArray(references) ? references : [] });
    this.#keysById.set(id, (this.#keysById.get(id) ?? new Set()).add(key));
  }
}
