// Reads the payments of all partitions from the beginning on, and prints each: partition, offset, account and its JSON.
//
//   node bin/consumer.js NODE[,NODE...] COUNT
//
// It ends after COUNT payments. If its node dies or hangs, it goes on at another from where it was: it misses and
// repeats none. It also reads partitions that are added later.
import { TOPIC, describeTopic, run } from "./cluster";
import { DescribeClusterResponse } from "./generated/jangada/v1/admin";
import { Isolation } from "./generated/jangada/v1/common";
import { ConsumeRequest, ConsumeResponse } from "./generated/jangada/v1/log";

const PARTITION_CHECK_MS = 10_000;

run(async (cluster, count) => {
  // With the two ids a read fails, and skips nothing, if the topic is created again or the cluster is restored.
  const { topicId } = await cluster.openTopic();
  const { clusterId } = await cluster.call<DescribeClusterResponse>((node, ...rest) => node.admin.describeCluster({}, ...rest));
  const nextOffsets = new Map<number, number>(); // a partition without one is read from its beginning
  let left = count;
  await cluster.retry(async (node) => {
    // This call has a deadline. Keepalive would not notice a node that hangs before the connection is made.
    const topic = await describeTopic(node);
    const partitions = topic.partitions.map((_, partition) => ({ topic: TOPIC, topicId, partition, offset: nextOffsets.get(partition) }));
    const isolation = Isolation.ISOLATION_READ_COMMITTED;
    const stream = node.log.consume(ConsumeRequest.create({ partitions, isolation, clusterId, maxRecordBytes: 2 ** 31 - 1 }));
    // The stream names its partitions, to resume each. So when there are more, it is cancelled and thereby retried.
    const check = setInterval(async () => {
      const now = await describeTopic(node).catch(() => topic);
      if (now.partitions.length > partitions.length) stream.cancel();
    }, PARTITION_CHECK_MS);
    try {
      for await (const response of stream as AsyncIterable<ConsumeResponse>) {
        for (const { offset, key, value } of response.records.slice(0, left)) {
          console.log(`${response.partition} ${offset} ${Buffer.from(key ?? [])} ${Buffer.from(value ?? [])}`);
          left--;
        }
        nextOffsets.set(response.partition, response.nextOffset); // also of a response without records
        if (left === 0) return stream.cancel();
      }
    } finally {
      clearInterval(check);
    }
  });
});
