// Source: the cluster that a mirror reads, through Kafka's protocol. None of its requests changes
// anything there. Each call is tried once. Blocks; one thread at a time.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "client/mirror/name_pattern.h"
#include "client/mirror/source/committed.h"
#include "client/mirror/source/settings.h"
#include "client/mirror/source/survey.h"
#include "jangada/cluster.h"
#include "server/cluster/mirror_state.h"

namespace jangada::client::mirror {

/// A request names the leader's epoch and the topic's id, so the broker refuses it once either has
/// changed, and with it perhaps the log.
struct SourcePlace {
  TopicPartition where;
  Uuid topic_id = {};
  SourceLeader leader = {};
  int64_t offset = 0;  // of a fetch
};

using Ends = std::map<TopicPartition, int64_t>;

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

  /// With the topics that match. It learns the brokers' addresses.
  Result<SourceCluster> Describe(const NamePattern& topics, Brokers asked = Brokers::kSome);
  /// For each place, whether its leader still leads: every broker of the newest view answers, and
  /// no broker knows a higher epoch. Only then is what that leader has said before this call the
  /// source's word. `topics` match those of the places.
  std::vector<Status> ConfirmLeaders(const NamePattern& topics,
                                     const std::vector<SourcePlace>& places);
  void UseBrokers(std::map<int32_t, HostPort> brokers) { brokers_ = std::move(brokers); }
  /// kUnavailable: its address is not known.
  Result<SourceConnection*> Broker(int32_t id);
  /// The one whose view was the newest in Describe. REQUIRES: that has succeeded.
  SourceConnection& NewestBroker() { return survey_.Newest(); }

  /// Those of `topics` that the source's ACLs hide, so that they look deleted.
  Result<std::set<std::string>> Hidden(const std::vector<std::string>& topics);
  /// The groups that have settings. None before Kafka 4.1, or where the ACLs do not allow it.
  Result<std::vector<std::string>> ConfiguredGroups();
  /// The SettingsToCopy of each topic.
  Result<std::map<std::string, Result<Settings>>> SettingsOf(
      const std::vector<std::string>& topics);
  /// Whether each topic is a mirror itself. Kafka, and Jangada before 0.6.0, give generation 0.
  Result<std::map<std::string, Result<server::MirrorState>>> MirrorStatesOf(
      const std::vector<std::string>& topics);
  /// One answer for each place, from its leader.
  std::vector<Result<int64_t>> ListOffsets(const std::vector<SourcePlace>& places, Bound bound);
  /// The same: where the records of each of `epochs` end, or -1 if the leader cannot tell.
  /// REQUIRES: no partition is named twice.
  std::vector<Result<int64_t>> EndsOfEpochs(const std::vector<SourcePlace>& places,
                                            const std::vector<int32_t>& epochs);
  /// The same. REQUIRES: all places have one leader.
  std::vector<Result<CommittedPiece>> Fetch(const std::vector<SourcePlace>& places,
                                            FetchLimits limits);

 private:
  using Configs = std::vector<kafka::DescribeConfigsResponse::Config>;

  /// What `read` makes of each topic's configs: of those named by `keys`, or of all.
  template <class T>
  Result<std::map<std::string, Result<T>>> DescribeTopics(
      const std::vector<std::string>& topics, const std::optional<std::vector<std::string>>& keys,
      T (*read)(const Configs&));
  /// Sends each leader `blank` with the `partition_of` each of its places, given by index.
  /// `offset_of` reads a partition of the response.
  template <class Request>
  std::vector<Result<int64_t>> AskLeaders(const std::vector<SourcePlace>& places,
                                          const Request& blank, Versions versions,
                                          const auto& partition_of, const auto& offset_of);

  const SourceOptions& options_;
  const std::atomic<bool>& stop_;
  std::map<int32_t, HostPort> brokers_;
  std::map<int32_t, std::unique_ptr<SourceConnection>> connections_;
  Survey survey_{options_, stop_};
  bool may_list_settings_ = true;  // each refusal would be a line in the source's audit log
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
