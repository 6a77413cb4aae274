// Source: the cluster that a mirror reads, through Kafka's protocol. None of its requests changes
// anything there. Each call is tried once. Blocks; one thread at a time.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "client/mirror/name_pattern.h"
#include "client/mirror/source/committed.h"
#include "client/mirror/source/connection.h"
#include "client/mirror/source/settings.h"
#include "jangada/cluster.h"

namespace jangada::client::mirror {

struct SourceLeader {
  int32_t broker = -1;  // -1: there is none
  int32_t epoch = -1;
  friend bool operator==(const SourceLeader&, const SourceLeader&) = default;
};

struct SourceTopic {
  Uuid id;  // zero before Kafka 2.8
  std::vector<SourceLeader> partitions;
};

struct SourceCluster {
  std::string id;
  std::map<int32_t, HostPort> brokers;
  std::map<std::string, SourceTopic> topics;  // without the cluster's own

  bool Has(const std::string& topic, const Uuid& topic_id) const {
    const auto found = topics.find(topic);
    return found != topics.end() && found->second.id == topic_id;
  }
};

/// A request names the leader's epoch and the topic's id, so the broker refuses it once either has
/// changed, and with it perhaps the log.
struct SourcePlace {
  TopicPartition where;
  Uuid topic_id = {};
  SourceLeader leader = {};
  int64_t offset = 0;  // of a fetch
};

enum class Bound : uint8_t { kStart, kStableEnd, kEnd };

struct FetchLimits {
  int32_t max_bytes = 0;
  int32_t wait_ms = 0;
};

class Source {
 public:
  /// Both outlive it.
  Source(const SourceOptions& options, const std::atomic<bool>& stop)
      : options_(options), stop_(stop) {}

  /// With the topics that match. From any broker; it learns their addresses.
  Result<SourceCluster> Describe(const NamePattern& topics);
  void UseBrokers(std::map<int32_t, HostPort> brokers) { brokers_ = std::move(brokers); }
  /// kUnavailable: its address is not known.
  Result<SourceConnection*> Broker(int32_t id);
  /// The one that has answered Describe. REQUIRES: that has succeeded.
  SourceConnection& AnyBroker() { return *any_; }

  /// Those of `topics` that the source's ACLs hide, so that they look deleted.
  Result<std::set<std::string>> Hidden(const std::vector<std::string>& topics);
  /// The groups that have settings. None before Kafka 4.1, or where the ACLs do not allow it.
  Result<std::vector<std::string>> ConfiguredGroups();
  /// The SettingsToCopy of each topic.
  Result<std::map<std::string, Result<Settings>>> SettingsOf(
      const std::vector<std::string>& topics);
  /// One answer for each place, from its leader.
  std::vector<Result<int64_t>> ListOffsets(const std::vector<SourcePlace>& places, Bound bound);
  /// The same. REQUIRES: all places have one leader.
  std::vector<Result<CommittedPiece>> Fetch(const std::vector<SourcePlace>& places,
                                            FetchLimits limits);

 private:
  const SourceOptions& options_;
  const std::atomic<bool>& stop_;
  std::map<int32_t, HostPort> brokers_;
  std::map<int32_t, std::unique_ptr<SourceConnection>> connections_;
  std::unique_ptr<SourceConnection> any_;
  bool may_list_settings_ = true;  // each refusal would be a line in the source's audit log
  size_t turn_ = 0;                // of the addresses that Describe tries
};

/// The index of the place that the next fetch must name first. A broker sends a batch above the
/// partition's limit only to the first partition that has records, and nothing to the last ones
/// once its answer is full. So it is the first that got none of its records.
size_t FirstOfNextFetch(const std::vector<SourcePlace>& places,
                        const std::vector<Result<CommittedPiece>>& pieces);

/// All partitions of the cluster's topics.
std::vector<SourcePlace> PlacesOf(const SourceCluster& cluster);

/// "orders/3"
std::string NameOf(const TopicPartition& where);

}  // namespace jangada::client::mirror
