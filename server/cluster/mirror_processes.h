// MirrorProcesses: the last report of each mirroring process that has called this node. A topic
// that could not be created has no partition that could remember why, so the node does. The reports
// are repeated every five seconds, and are not stored. Any thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <mutex>
#include <string>
#include <vector>

#include "base/result.h"

namespace jangada::server {

/// See MirrorProcess in mirror.proto.
struct MirrorProcess {
  struct Omission {
    std::string name;
    std::string text;
    bool is_fault = false;
  };

  uint64_t id = 0;
  std::vector<Omission> topics = {};
  std::vector<Omission> groups = {};
  int64_t silent_ms = 0;
};

class MirrorProcesses {
 public:
  static constexpr size_t kMostProcesses = 32;

  /// A silent process is forgotten only when another needs its place, because `promote
  /// --source-lost` still names what it had left out. kFailedPrecondition: there is no place.
  Status Note(MirrorProcess process, int64_t now_ms);
  std::vector<MirrorProcess> List(int64_t now_ms) const;
  /// Only those that are not silent.
  std::vector<MirrorProcess> ListRunning(int64_t now_ms) const;

 private:
  struct Heard {
    MirrorProcess process;
    int64_t at_ms = 0;
  };

  mutable std::mutex mutex_;
  std::map<uint64_t, Heard> by_id_;
};

}  // namespace jangada::server
