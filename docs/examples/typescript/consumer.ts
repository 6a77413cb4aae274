// Reads the payments of all partitions from the beginning on, and prints each: partition, offset, account and its JSON.
//
//   node bin/consumer.js NODE[,NODE...] COUNT
//
// It ends after COUNT payments. If its node dies or hangs, it goes on at another from where it was: it misses and
// repeats none. It also reads partitions that are added later.
import { TOPIC, describeTopic, run } from "./cluster";
import { DescribeClusterResponse } from "./generated/jangada/v1/admin";
import { ConsumeRequest, ConsumeResponse } from "./generated/jangada/v1/log";

run(async (cluster, count) => {
  // With the two ids a read fails, and skips nothing, if the topic is created again or the cluster is restored.
  const { topicId } = await cluster.openTopic();
  const { clusterId } = await cluster.call<DescribeClusterResponse>((node, ...rest) => node.admin.describeCluster({}, ...rest));
  const nextOffsets = new Map<number, number>(); // a partition without one is read from its beginning
  let left = count;
  await cluster.retry(async (node) => {
    await describeTopic(node); // with a deadline: keepalive would not notice a node that hangs before the connection is made
    // The entry without a partition stands for all the others, also those that are added later.
    const resumed = [...nextOffsets].map(([partition, offset]) => ({ topic: TOPIC, topicId, partition, offset }));
    const partitions = [...resumed, { topic: TOPIC, topicId }];
    const stream = node.log.consume(ConsumeRequest.create({ partitions, clusterId, maxRecordBytes: 2 ** 31 - 1 }));
    for await (const response of stream as AsyncIterable<ConsumeResponse>) {
      for (const { offset, key, value } of response.records.slice(0, left)) {
        console.log(`${response.partition} ${offset} ${Buffer.from(key ?? [])} ${Buffer.from(value ?? [])}`);
        left--;
      }
      nextOffsets.set(response.partition, response.nextOffset); // also of a response without records
      if (left === 0) return stream.cancel();
    }
  });
});
