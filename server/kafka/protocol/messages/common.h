// What several messages share: who leads a partition, and where nodes are reached. Plain values.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "server/kafka/protocol/codec.h"
#include "server/kafka/protocol/errors.h"

namespace jangada::server::kafka {

/// The leader that a refused client should go to (KIP-951).
struct LeaderIdAndEpoch {
  int32_t leader_id = -1;
  int32_t leader_epoch = -1;
  static void Fields(auto& m, auto& v) { v(m.leader_id), v(m.leader_epoch); }
};

struct NodeEndpoint {
  int32_t node_id = 0;
  std::string host;
  int32_t port = 0;
  std::optional<std::string> rack;
  static void Fields(auto& m, auto& v) {
    v(m.node_id), v(m.host), v(m.port), v(m.rack, {.nullable_since = 0});
  }
};

/// Partitions of a topic, by their numbers.
struct TopicIndexes {
  std::string name;
  std::vector<int32_t> partitions;
  static void Fields(auto& m, auto& v) { v(m.name), v(m.partitions); }
};

/// Partitions of a topic, and what became of each.
struct TopicErrors {
  struct Partition {
    int32_t index = 0;
    Code error_code = Code::kNone;
    static void Fields(auto& m, auto& v) { v(m.index), v(m.error_code); }
  };
  std::string name;
  std::vector<Partition> partitions;
  static void Fields(auto& m, auto& v) { v(m.name), v(m.partitions); }
};

/// The field `isolation_level` of a reader that wants committed records only.
inline constexpr int8_t kReadCommitted = 1;

/// "Not computed", in the fields that say what a client may do.
inline constexpr int32_t kOperationsNotAsked = -2147483648;

}  // namespace jangada::server::kafka
