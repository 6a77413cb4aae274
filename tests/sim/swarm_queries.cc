// The questions that a Swarm answers once it is drawn, and its description for people.
#include <algorithm>

#include "tests/sim/bucket/bucket_plan.h"
#include "tests/sim/swarm.h"

namespace jangada::sim {

std::vector<server::TopicPartition> PartitionsOf(const std::vector<TopicPlan>& topics) {
  std::vector<server::TopicPartition> partitions;
  for (const TopicPlan& topic : topics) {
    for (int32_t i = 0; i < topic.partitions; ++i) partitions.push_back({topic.name, i});
  }
  return partitions;
}

bool TransactionPlan::Has(const std::string& topic) const {
  return std::ranges::find(topics, topic, &TopicPlan::name) != topics.end();
}

bool BucketPlan::IsInChain(const std::string& topic) const {
  return std::ranges::find(chain, topic, &TopicPlan::name) != chain.end();
}

std::vector<TopicPlan> Swarm::AllTopics() const {
  std::vector<TopicPlan> all = topics;
  all.insert(all.end(), transactions.topics.begin(), transactions.topics.end());
  all.insert(all.end(), compaction.topics.begin(), compaction.topics.end());
  all.insert(all.end(), queues.topics.begin(), queues.topics.end());
  all.insert(all.end(), bucket.chain.begin(), bucket.chain.end());
  if (mirrors) {
    for (const char* name : {kMirrorTopic, kRaceTopic}) {
      // A node's clock may be hours behind the writers'.
      all.push_back({.name = name,
                     .configs = {{"message.timestamp.after.max.ms", std::to_string(INT64_MAX)}}});
    }
  }
  if (outage.is_on) {
    all.push_back({.name = kProbeTopic,
                   .partitions = 3,
                   .configs = {{"message.timestamp.after.max.ms", std::to_string(INT64_MAX)}}});
  }
  if (theme == Theme::kScenes) all.push_back({.name = kIdleTopic, .configs = {}});
  return all;
}

bool Swarm::HasTheme(const std::string& name) const {
  if (name == kTransactionWorlds) return transactions.IsOn();
  if (name == kCompactionWorlds) return compaction.IsOn();
  if (name == kQueueWorlds) return queues.IsOn();
  if (name == kKeyOrderWorlds) return queues.keys > 0;
  if (name == kBucketWorlds) return bucket.is_on;
  if (name == kMirrorWorlds) return mirrors;
  if (name == kOutageWorlds) return outage.is_on;
  if (name == kRackWorlds) return outage.racks > 0;
  if (name == kOverloadWorlds) return uplink_bytes_per_second > 0;
  if (name == kChainWorlds) return !bucket.chain.empty();
  if (name == kConsumerProtocolWorlds) return group_protocols != GroupProtocols::kClassic;
  return name == kThemeNames[static_cast<size_t>(theme)];
}

std::string Swarm::RackOf(NodeId node) const {
  if (outage.racks == 0) return "";
  return "rack-" + std::to_string((node.value() - 1) * outage.racks / nodes);
}

std::string Swarm::Describe() const {
  std::string out = "seed " + std::to_string(seed) + ": " + std::to_string(nodes) + " nodes, " +
                    std::to_string(shards) + " shards, heartbeat " +
                    std::to_string(config.raft.heartbeat_ms) + " ms, election timeout " +
                    std::to_string(config.raft.election_timeout_ms) + " ms, disk stall " +
                    std::to_string(config.raft.disk_stall_ms) + " ms, checkpoint every " +
                    std::to_string(config.storage.checkpoint_bytes) + " B, cache " +
                    std::to_string(config.storage.cache_bytes) +
                    " B, theme: " + kThemeNames[static_cast<size_t>(theme)] + "\n";
  if (seed_nodes < nodes || replaced > 0) {
    out += "  founded by " + std::to_string(seed_nodes) + ", of whom " + std::to_string(replaced) +
           " are replaced " + (grows_in_peace ? "before" : "during") + " the faults\n";
  }
  for (const TopicPlan& topic : AllTopics()) {
    out += "  " + topic.name + ": " + std::to_string(topic.partitions) + " partitions, " +
           std::to_string(topic.replicas) + " replicas";
    for (const auto& [key, value] : topic.configs) out += ", " + key + "=" + value;
    out += "\n";
  }
  out += "  network: up to " + std::to_string(weather.max_delay_us) + " us, lost " +
         std::to_string(weather.lost) + ", doubled " + std::to_string(weather.doubled) + ", late " +
         std::to_string(weather.late) + ", broken " + std::to_string(weather.broken) +
         " of 10,000; sync up to " + std::to_string(disk.max_sync_us) + " us\n";
  if (uplink_bytes_per_second > 0) {
    out += "  each node sends up to " + std::to_string(uplink_bytes_per_second) + " B/s\n";
  }
  out += "  clients: " + std::to_string(producers) + " idempotent, " +
         std::to_string(plain_producers) + " plain, " + std::to_string(consumers) + " consumers, " +
         std::to_string(metadata_clients) + " of metadata; window " + std::to_string(window) + "\n";
  if (groups > 0) {
    out += "  " + std::to_string(groups) + " consumer groups of " + std::to_string(group_members) +
           ", session " + std::to_string(session_us / 1000) + " ms, rebalance " +
           std::to_string(rebalance_us / 1000) + " ms, commits every " +
           std::to_string(commit_every_us / 1000) + " ms, mishaps every " +
           std::to_string(mishap_every_us / 1000) + " ms, protocols " +
           std::array{"classic", "consumer", "mixed"}[static_cast<size_t>(group_protocols)] +
           (kafka_producers ? "; half of the producers by Kafka's door" : "") + "\n";
  }
  if (transactions.IsOn()) {
    out += "  transactions: " + std::to_string(transactions.writers) + " writers, " +
           std::to_string(transactions.processors) + " processors, time-out " +
           std::to_string(transactions.timeout_ms) + " ms, mishaps every " +
           std::to_string(transactions.mishap_every_us / 1000) + " ms; a partition remembers " +
           std::to_string(base.max_producers) + " producers and " +
           std::to_string(base.max_recent_aborts) + " aborts\n";
  }
  if (queues.IsOn()) {
    out += "  queue: " + std::to_string(queues.workers) + " workers, " +
           std::to_string(queues.max_locks) + " locks, " + std::to_string(queues.delivery_limit) +
           " deliveries" + (queues.grows ? ", grows" : "") + (queues.trims ? ", trims" : "") +
           (queues.redrives ? ", redrives" : "") + (queues.remakes ? ", remakes a topic" : "") +
           (queues.keys > 0 ? ", the order of " + std::to_string(queues.keys) + " keys" : "") +
           "\n";
  }
  if (outage.is_on) {
    out += "  outage: " + std::to_string(outage.racks) + " racks, its clients time out after " +
           std::to_string(outage.client_timeout_us / 1000) + " ms\n";
  }
  if (bucket.is_on) out += DescribeBucket(*this);
  return out;
}

}  // namespace jangada::sim
