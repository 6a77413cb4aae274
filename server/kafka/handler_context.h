// HandlerContext: what all handlers share: the broker, what the operator configured, and what is
// counted. Any thread.
#pragma once

#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>

#include "base/log_rate_limiter.h"
#include "base/memory_budget.h"
#include "base/workers.h"
#include "server/broker/answer_budget.h"
#include "server/broker/broker.h"
#include "server/broker/limits.h"
#include "server/cluster/move_throttles.h"
#include "server/kafka/referrals.h"
#include "server/kafka/request_meter.h"
#include "server/kafka/sequence_gaps.h"
#include "server/kafka/share_sessions.h"
#include "server/kafka/topic_ids.h"

namespace jangada::server::quotas {
class QuotaAdmin;
class Throttle;
}  // namespace jangada::server::quotas

namespace jangada::server::security {
class Security;
}

namespace jangada::server::kafka {

inline int64_t SteadyNowUs() {
  using namespace std::chrono;
  return duration_cast<microseconds>(steady_clock::now().time_since_epoch()).count();
}

struct KafkaOptions {
  /// Monotonic microseconds; the simulator gives its own.
  std::function<int64_t()> now_us = SteadyNowUs;
  /// Whether a topic that a producer asks for is made when there is none.
  bool auto_create_topics = true;
  int32_t default_partitions = 1;
  /// Of topics whose maker names no replication factor. 0: three, or as many as there are nodes.
  int32_t default_replicas = 0;
  /// Null: there are no users, ACLs or audit log, and no listener has TLS or SASL.
  security::Security* security = nullptr;
  size_t max_fetch_bytes_in_flight = kMaxKafkaFetchBytesInFlight;
  /// Null: there are no quotas.
  quotas::Throttle* throttle = nullptr;
  quotas::QuotaAdmin* quota_admin = nullptr;
  /// Null: the connection's thread serves every request. See request_cost.h.
  Workers* workers = nullptr;
  /// An error closes the connection of any request, so that its client turns to another node. May
  /// be empty.
  std::function<Status()> check_serving = {};
  /// Stores what the plan makes of metadata that is current. Empty: reassignments are not
  /// throttled.
  using ThrottlePlan = std::function<ClusterConfigChanges(const ClusterMetadata&)>;
  std::function<void(ThrottlePlan, Callback<Status>)> change_throttles = {};
};

struct HandlerContext {
  HandlerContext(Broker& its_broker, const KafkaOptions& its_options)
      : broker(its_broker), options(its_options) {}

  int64_t NowUs() const { return options.now_us(); }
  /// The settings of a new topic that is created with `configs`.
  std::map<std::string, std::string> WithDefaults(
      std::map<std::string, std::string> configs) const {
    const int64_t retention_ms = default_retention_ms;
    if (retention_ms != kNoDefaultRetention) {
      configs.try_emplace("retention.ms", std::to_string(retention_ms));
    }
    return configs;
  }

  Broker& broker;
  const KafkaOptions options;
  // These begin as `options` says, and change while the node runs.
  std::atomic<bool> auto_create_topics{options.auto_create_topics};
  std::atomic<int32_t> default_partitions{options.default_partitions};
  std::atomic<int32_t> default_replicas{options.default_replicas};
  /// The retention.ms that the broker writes into a new topic that sets none, to tell clients.
  static constexpr int64_t kNoDefaultRetention = -2;
  std::atomic<int64_t> default_retention_ms{kNoDefaultRetention};
  /// What fetches hold for all connections until it has left.
  AnswerBudget fetch_bytes{options.max_fetch_bytes_in_flight};
  std::atomic<uint64_t> connections = 0;  // that were opened
  RequestMeter meter;
  TopicIds topic_ids;
  SequenceGaps sequence_gaps;
  Referrals referrals;
  ShareSessions share_sessions;
  LogRateLimiter refusals;  // of transactions
};

}  // namespace jangada::server::kafka
