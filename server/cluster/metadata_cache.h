// MetadataCache: the newest ClusterMetadata, for all threads. Written by the controller's executor.
#pragma once

#include <atomic>
#include <memory>

#include "server/cluster/cluster_metadata.h"

namespace jangada::server {

class MetadataCache {
 public:
  /// Never nullptr: empty before the first version.
  ClusterMetadataPtr Get() const { return metadata_.load(std::memory_order_acquire); }
  void Set(ClusterMetadataPtr metadata) {
    metadata_.store(std::move(metadata), std::memory_order_release);
  }

  /// Whether this node leads group 0 or is in sync with a leader that it hears, and the metadata
  /// holds all that was decided before that leader's term. What it says against a peer counts only
  /// then: else the peer may be the leader, which is new or has a new disk, and from whom alone
  /// this node could learn that.
  bool IsCurrent() const { return current_.load(std::memory_order_acquire); }
  void SetCurrent(bool current) { current_.store(current, std::memory_order_release); }

 private:
  std::atomic<bool> current_ = false;
  std::atomic<ClusterMetadataPtr> metadata_{std::make_shared<const ClusterMetadata>()};
};

}  // namespace jangada::server
