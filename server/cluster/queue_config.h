// QueueConfig: what a queue may set, under the names of Kafka's group settings, with defaults and
// bounds. Plain functions and values; any thread.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "server/cluster/topic_config.h"

namespace jangada::server {

inline constexpr char kQueueStartKey[] = "share.auto.offset.reset";
inline constexpr char kQueueIsolationKey[] = "share.isolation.level";
inline constexpr char kKeyOrderKey[] = "share.key.order.enable";
inline constexpr char kDeadLetterTopicKey[] = "errors.deadletterqueue.topic.name";
/// A record with this header, in decimal milliseconds since 1970, is not delivered before then.
inline constexpr std::string_view kDeliverAtHeader = "jangada-deliver-at";
inline constexpr int64_t kMaxQueueDelayMs = int64_t{366} * 24 * 3'600'000;

/// The effective values of one queue.
struct QueueConfig {
  /// Where the queue begins in a topic that it reads for the first time: so long before the
  /// present. 0 is the end, and INT64_MAX the beginning.
  int64_t start_ago_ms = 0;
  bool read_committed = false;
  int64_t lock_ms = 30'000;
  int64_t delivery_limit = 5;
  int64_t max_locks = 2'000;
  bool allows_renewal = true;
  int64_t session_timeout_ms = 45'000;
  int64_t heartbeat_interval_ms = 5'000;
  int64_t backoff_ms = 0;
  int64_t max_backoff_ms = 300'000;
  bool heeds_deliver_at = true;
  bool keeps_key_order = false;
  std::string dead_letter_topic = {};
  bool copies_dead_records = false;

  /// The wait before the next attempt, after so many have failed.
  int64_t BackoffAfter(int32_t deliveries) const;
  friend bool operator==(const QueueConfig&, const QueueConfig&) = default;
};

/// kInvalidArgument names the key, what is wrong with it and what would be right.
Result<QueueConfig> ParseQueueConfig(const std::map<std::string, std::string>& overrides);

/// Every key there is, in alphabetical order.
std::vector<TopicConfigRow> DescribeQueueConfig(
    const std::map<std::string, std::string>& overrides);

}  // namespace jangada::server
