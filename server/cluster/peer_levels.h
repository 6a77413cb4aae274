// PeerLevels: the newest feature level that each other node's program knows, as its last connection
// said. The seed nodes choose the level of a new cluster by it. Any thread.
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
  /// 0 for a node that was never connected.
  uint32_t Get(NodeId node) const {
    const std::lock_guard lock(mutex_);
    const auto known = levels_.find(node);
    return known == levels_.end() ? 0 : known->second;
  }

 private:
  mutable std::mutex mutex_;
  std::map<NodeId, uint32_t> levels_;
};

}  // namespace jangada::server
