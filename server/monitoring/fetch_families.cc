#include "server/monitoring/fetch_families.h"

#include <cstdint>

namespace jangada::server {

void AddFetchFamilies(const ReplicaCounters& counters, const KafkaStats& kafka,
                      std::vector<Family>& out) {
  const auto add = [&out](const char* name, const char* help, uint64_t value) {
    out.emplace_back(name, MetricType::kCounter, help).Add(static_cast<double>(value));
  };
  add("jangada_fetches_total",
      "Fetches that replicas here answered, without the idle partitions of Kafka's fetches.",
      counters.fetches);
  add("jangada_fetched_batches_total", "Batches in those answers.", counters.fetched_batches);
  add("jangada_fetched_bytes_total", "Bytes of those batches: what consumers took out.",
      counters.fetched_bytes);
  add("jangada_follower_fetched_bytes_total",
      "Those of the bytes that followers served to consumers in this node's rack.",
      counters.follower_fetched_bytes);
  add("jangada_kafka_readers_sent_to_followers_total",
      "Times that a leader here sent a consumer to a follower in the consumer's rack.",
      kafka.sent_to_followers);
  add("jangada_kafka_readers_sent_on_total",
      "Times that this node could not serve a partition to a consumer of its rack, and sent it on.",
      kafka.sent_on);
}

}  // namespace jangada::server
