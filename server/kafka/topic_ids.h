// TopicIds: finds topics by their ids; the cluster's metadata knows them by name. Each index
// belongs to one version of the topics and is made at the first question after a change. Any
// thread.
#pragma once

#include <map>
#include <memory>
#include <mutex>

#include "base/uuid.h"
#include "server/cluster/cluster_metadata.h"

namespace jangada::server::kafka {

class TopicIds {
 public:
  struct Index {
    ClusterMetadataPtr metadata;
    std::map<Uuid, const TopicInfo*> topics;
  };

  std::shared_ptr<const Index> IndexOf(const ClusterMetadataPtr& metadata) {
    const std::lock_guard lock(mutex_);
    if (newest_ != nullptr && newest_->metadata->topics.IsSameVersion(metadata->topics)) {
      return newest_;
    }
    auto index = std::make_shared<Index>(Index{.metadata = metadata, .topics = {}});
    for (const auto& [name, topic] : metadata->topics) index->topics[topic->id] = topic.get();
    return newest_ = std::move(index);
  }

 private:
  std::mutex mutex_;
  std::shared_ptr<const Index> newest_;  // guarded by mutex_
};

}  // namespace jangada::server::kafka
