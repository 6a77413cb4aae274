// An idempotent producer: it sends payments as JSON, each once, though nodes may die meanwhile.
//
//   node bin/producer.js NODE[,NODE...] COUNT
//
// Each batch has a sequence number, so a retry after a lost answer is not written again. The payments of an account go
// to the partition of its hash, as with Jangada's other clients, and so stay in order.
import { TOPIC, run } from "./cluster";
import { InitProducerResponse, ProduceRequest } from "./generated/jangada/v1/log";
import { partitionOf } from "./partitioner";

run(async (cluster, count) => {
  const sequences = (await cluster.openTopic()).partitions.map(() => 0); // of each partition's next record
  const identity = await cluster.call<InitProducerResponse>((node, ...rest) => node.log.initProducer({}, ...rest));
  for (let id = 0; id < count; id++) {
    const account = `account-${id % 10}`;
    const key = Buffer.from(account);
    const value = Buffer.from(JSON.stringify({ id, account, cents: 100 + (id % 900) }));
    const partition = partitionOf(key, sequences.length);
    const baseSequence = sequences[partition];
    const request = ProduceRequest.create({ topic: TOPIC, partition, records: [{ key, value }], ...identity, baseSequence });
    // After an error this sequence number may be used up: a program that goes on needs a new producer id.
    await cluster.call((node, ...rest) => node.log.produce(request, ...rest));
    sequences[partition] = (baseSequence + 1) & 0x7fffffff;
  }
  console.log(count, "payments acknowledged");
});
