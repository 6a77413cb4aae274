// DescribeQuorum, key 55: the replicas of the log that holds the cluster's metadata.
#pragma once

#include <vector>

#include "server/kafka/protocol/messages/common.h"

namespace jangada::server::kafka {

struct DescribeQuorumResponse {
  struct Replica {
    int32_t node_id = 0;
    Uuid directory_id;
    int64_t log_end_offset = -1;
    int64_t last_fetch_ms = -1;
    int64_t last_caught_up_ms = -1;
    static void Fields(auto& m, auto& v) {
      v(m.node_id), v(m.directory_id, {.since = 2}), v(m.log_end_offset);
      v(m.last_fetch_ms, {.since = 1}), v(m.last_caught_up_ms, {.since = 1});
    }
  };
  struct Partition {
    int32_t index = 0;
    Code error_code = Code::kNone;
    std::optional<std::string> error_message;
    int32_t leader_id = -1;
    int32_t leader_epoch = -1;
    int64_t high_watermark = -1;
    std::vector<Replica> voters;
    std::vector<Replica> observers;
    static void Fields(auto& m, auto& v) {
      v(m.index), v(m.error_code), v(m.error_message, {.since = 2, .nullable_since = 2});
      v(m.leader_id), v(m.leader_epoch), v(m.high_watermark), v(m.voters), v(m.observers);
    }
  };
  struct Topic {
    std::string name;
    std::vector<Partition> partitions;
    static void Fields(auto& m, auto& v) { v(m.name), v(m.partitions); }
  };
  struct Listener {
    std::string name;
    std::string host;
    uint16_t port = 0;
    static void Fields(auto& m, auto& v) { v(m.name), v(m.host), v(m.port); }
  };
  struct Node {
    int32_t node_id = 0;
    std::vector<Listener> listeners;
    static void Fields(auto& m, auto& v) { v(m.node_id), v(m.listeners); }
  };

  Code error_code = Code::kNone;
  std::optional<std::string> error_message;
  std::vector<Topic> topics;
  std::vector<Node> nodes;
  static void Fields(auto& m, auto& v) {
    v(m.error_code), v(m.error_message, {.since = 2, .nullable_since = 2});
    v(m.topics), v(m.nodes, {.since = 2});
  }
};

struct DescribeQuorumRequest {
  static constexpr int16_t kKey = 55;
  static constexpr int16_t kFlexibleSince = 0;
  using Response = DescribeQuorumResponse;

  struct Partition {
    int32_t index = 0;
    static void Fields(auto& m, auto& v) { v(m.index); }
  };
  struct Topic {
    std::string name;
    std::vector<Partition> partitions;
    static void Fields(auto& m, auto& v) { v(m.name), v(m.partitions); }
  };

  std::vector<Topic> topics;
  static void Fields(auto& m, auto& v) { v(m.topics); }
};

}  // namespace jangada::server::kafka
