/**
 * Places a key as the nodes, Jangada's clients and Kafka's Java client do. An idempotent producer must choose the
 * partition itself, since its sequence numbers count in each partition.
 */
export function partitionOf(key: Buffer, partitions: number): number {
  return (murmur2(key) & 0x7fffffff) % partitions;
}

/** MurmurHash2 with Kafka's seed. */
function murmur2(key: Buffer): number {
  const mix = (word: number) => Math.imul(word, 0x5bd1e995);
  const rest = key.length % 4;
  let hash = 0x9747b28c ^ key.length;
  for (let at = 0; at < key.length - rest; at += 4) {
    const word = mix(key.readInt32LE(at));
    hash = mix(hash) ^ mix(word ^ (word >>> 24));
  }
  if (rest > 0) hash = mix(hash ^ key.readUIntLE(key.length - rest, rest));
  hash = mix(hash ^ (hash >>> 13));
  return hash ^ (hash >>> 15);
}
