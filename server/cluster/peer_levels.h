// PeerLevels: the newest feature level that each other node's program knows, as its last connection
// said. Any thread.
#pragma once

#include <cstdint>
#include <map>
#include <mutex>

#include "base/ids.h"

namespace jangada::server {

class PeerLevels {
 public:
  void Set(NodeId node, uint32_t level) {
    const std::lock_guard lock(mutex_);
    levels_[node] = level;
  }
  /// False also for a node that was never connected: no call reaches that one.
  bool IsBelow(NodeId node, uint32_t level) const {
    const std::lock_guard lock(mutex_);
    const auto known = levels_.find(node);
    return known != levels_.end() && known->second < level;
  }

 private:
  mutable std::mutex mutex_;
  std::map<NodeId, uint32_t> levels_;
};

}  // namespace jangada::server
