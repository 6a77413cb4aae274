// The dialog that produces one record.

import { call } from "./api.js";
import { fromHex, fromText, toBase64 } from "./bytes.js";
import { input, numberInput, onlyFor, openDialog, parsePairs, select, textArea } from "./form.js";

export function produceRecord(topic, onProduced) {
  const kind = select("Type of value", "kind", [
    ["text", "Text or JSON"],
    ["hex", "Bytes, in hex"],
    ["none", "None (a tombstone)"],
  ]);
  const encode = (text) => toBase64(fromText(text));
  openDialog({
    title: `Produce a record to ${topic.name}`,
    fields: [
      input("Key", "key", { placeholder: "none" }),
      kind,
      onlyFor(kind, ["text", "hex"], textArea("Value", "value", { rows: 6 })),
      textArea("Headers", "headers", { hint: "Optional; one name=value a line." }),
      numberInput("Partition", "partition", {
        min: 0,
        max: topic.partitions.length - 1,
        required: false,
        placeholder: "chosen by the key",
      }),
    ],
    action: "Produce",
    async submit(values) {
      const record = { headers: parsePairs(values.headers).map(([key, value]) => ({ key, value: encode(value) })) };
      if (values.key) record.key = encode(values.key);
      if (values.kind === "text") record.value = encode(values.value);
      if (values.kind === "hex") record.value = toBase64(fromHex(values.value));
      const partition = values.partition === "" ? undefined : Number(values.partition);
      const written = await call("Log/Produce", { topic: topic.name, partition, records: [record] });
      onProduced?.();
      return `Produced to partition ${written.partition} at offset ${written.base_offset}.`;
    },
  });
}
