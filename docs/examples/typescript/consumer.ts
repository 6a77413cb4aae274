// Reads the payments of all partitions from the beginning on, and prints each: partition, offset, account and its JSON.
//
//   node bin/consumer.js NODE[,NODE...] COUNT
//
// It ends after COUNT payments. If its node dies, it goes on at another from where it was: it misses and repeats none.
import { TOPIC, run } from "./cluster";
import { Isolation } from "./generated/jangada/v1/common";
import { ConsumeRequest, ConsumeResponse } from "./generated/jangada/v1/log";

run(async (cluster, count) => {
  // Without an offset a partition is read from its beginning.
  const nextOffsets = new Array<number | undefined>(await cluster.openTopic()).fill(undefined);
  let left = count;
  await cluster.retry(async (node) => {
    const partitions = nextOffsets.map((offset, partition) => ({ topic: TOPIC, partition, offset }));
    const isolation = Isolation.ISOLATION_READ_COMMITTED;
    const stream = node.log.consume(ConsumeRequest.create({ partitions, isolation, reportPosition: true }));
    for await (const response of stream as AsyncIterable<ConsumeResponse>) {
      for (const { offset, key, value } of response.records.slice(0, left)) {
        console.log(`${response.partition} ${offset} ${Buffer.from(key ?? [])} ${Buffer.from(value ?? [])}`);
        left--;
      }
      nextOffsets[response.partition] = response.nextOffset;
      if (left === 0) return stream.cancel();
    }
  });
});
