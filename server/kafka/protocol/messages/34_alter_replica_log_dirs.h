// AlterReplicaLogDirs, key 34: moves replicas between the log directories of one node.
#pragma once

#include <vector>

#include "server/kafka/protocol/messages/common.h"

namespace jangada::server::kafka {

struct AlterReplicaLogDirsResponse {
  struct Partition {
    int32_t index = 0;
    Code error_code = Code::kNone;
    static void Fields(auto& m, auto& v) { v(m.index), v(m.error_code); }
  };
  struct Topic {
    std::string name;
    std::vector<Partition> partitions = {};
    static void Fields(auto& m, auto& v) { v(m.name), v(m.partitions); }
  };

  int32_t throttle_time_ms = 0;
  std::vector<Topic> topics = {};
  static void Fields(auto& m, auto& v) { v(m.throttle_time_ms), v(m.topics); }
};

struct AlterReplicaLogDirsRequest {
  static constexpr int16_t kKey = 34;
  static constexpr int16_t kFlexibleSince = 2;
  using Response = AlterReplicaLogDirsResponse;

  struct Topic {
    std::string name;
    std::vector<int32_t> partitions;
    static void Fields(auto& m, auto& v) { v(m.name), v(m.partitions); }
  };
  struct Dir {
    std::string path;
    std::vector<Topic> topics;
    static void Fields(auto& m, auto& v) { v(m.path), v(m.topics); }
  };

  std::vector<Dir> dirs;
  static void Fields(auto& m, auto& v) { v(m.dirs); }
};

}  // namespace jangada::server::kafka
