// TopicConfig: how a topic may be called, and what it may set, under Kafka's own names, with
// defaults and bounds. One table says which keys there are; the controller refuses the others with
// it, the admin APIs describe topics with it, and a partition acts on the parsed values. The
// defaults are constants and no options of a node, so that what a topic keeps does not depend on
// which node leads it. Plain functions and values; any thread.
#pragma once

#include <cstdint>
#include <limits>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "jangada/record.h"

namespace jangada::server {

inline constexpr size_t kMaxTopicNameBytes = 249;
inline constexpr int32_t kMaxPartitionsOfTopic = 10'000;

/// [a-zA-Z0-9._-]{1,249}, not "." or "..". kInvalidArgument.
Status CheckTopicName(std::string_view name);

enum class TimestampType : uint8_t { kCreateTime, kLogAppendTime };

/// The effective values of one topic.
struct TopicConfig {
  /// False (cleanup.policy=compact): no retention at all, whatever else is set.
  bool deletes_old = true;
  int64_t retention_ms = 604'800'000;     // 7 days; -1: for ever
  int64_t retention_bytes = -1;           // per partition; -1: no limit
  int64_t max_message_bytes = 1'048'588;  // of one record batch
  /// For the batches that arrive uncompressed.
  Compression compression = Compression::kNone;
  TimestampType timestamp_type = TimestampType::kCreateTime;
  /// How far a producer's stamp may lie from the leader's clock.
  int64_t timestamp_after_max_ms = 3'600'000;
  int64_t timestamp_before_max_ms = std::numeric_limits<int64_t>::max();
  /// Accepted and described. Every acknowledged record is synced on a majority of the replicas in
  /// any case.
  int32_t min_insync_replicas = 1;
  int64_t producer_id_expiration_ms = 86'400'000;  // 24 hours
  /// The policy includes `compact`, and the topic is not one from before compaction that still
  /// keeps every record. Never true below kCompactionFeatureLevel.
  bool compacts = false;
  int64_t delete_retention_ms = 86'400'000;
  int64_t min_compaction_lag_ms = 0;
  int64_t max_compaction_lag_ms = std::numeric_limits<int64_t>::max();
  double min_cleanable_dirty_ratio = 0.5;
  /// There are no segments of a partition. Less than 1 MiB of dirty records is compacted once it is
  /// this old, and the newest records are spared for so long, but for a minute at most.
  int64_t segment_ms = 604'800'000;
  /// Its records go into the bucket, if the cluster has one.
  bool uploads = true;
  /// Uploaded records leave the disk, by the two limits below. Never true with `compacts`.
  bool tiers = false;
  int64_t local_retention_ms = -1;     // -1: no limit but retention_ms
  int64_t local_retention_bytes = -1;  // -1: no limit but retention_bytes
  /// From the topic's MirrorState; no settings.
  uint64_t mirror_generation = 0;
  uint64_t mirror_first_term = 0;

  friend bool operator==(const TopicConfig&, const TopicConfig&) = default;
};

/// The effective values of a topic that set `overrides`. kInvalidArgument names the key, what is
/// wrong with it and what would be right.
Result<TopicConfig> ParseTopicConfig(const std::map<std::string, std::string>& overrides);

/// Without the values that earlier programs stored unchecked, and that mean the default now.
std::map<std::string, std::string> ValidOverrides(std::map<std::string, std::string> stored);

/// What cleanup.policy says, however it is spelled.
struct CleanupPolicy {
  bool compacts = false;
  bool deletes = true;
  friend bool operator==(const CleanupPolicy&, const CleanupPolicy&) = default;
};
CleanupPolicy CleanupPolicyOf(const std::map<std::string, std::string>& overrides);

/// Whether the settings that `changes` (nullopt: back to the default) touch agree with the others
/// of a topic that has `stored`. kInvalidArgument.
Status CheckSettingsAgree(const std::map<std::string, std::string>& stored,
                          const std::map<std::string, std::optional<std::string>>& changes);

/// Whether one key may be set to that value; the same errors as ParseTopicConfig.
Status ValidateTopicConfig(std::string_view key, std::string_view value);

/// False if the setting is accepted only for compatibility with Kafka, or this value does less here
/// than it does there.
bool HasKafkasEffect(std::string_view key, std::string_view value);

/// Whether a topic of so many replicas may ask for so many in sync: no more than a majority, by
/// which records are acknowledged. kInvalidArgument.
Status CheckMinInsyncReplicas(int32_t wanted, int32_t replication_factor);
/// What a value that is being set counts as. Scripts set 2 whatever the replicas, and Kafka asks
/// for no more than there are. A majority of any more replicas is at least 2, so such a topic may
/// grow.
int32_t EffectiveMinInsyncReplicas(int32_t wanted, int32_t replication_factor);

/// One row of `topic describe`.
struct TopicConfigRow {
  std::string name;
  std::string value;  // in force
  std::string default_value;
  bool is_default = true;  // not set on the topic
  std::string documentation;
};

/// Every key there is, in alphabetical order.
std::vector<TopicConfigRow> DescribeTopicConfig(
    const std::map<std::string, std::string>& overrides);

}  // namespace jangada::server
