// TopicCatalog: what one group knows of the cluster's topics: those that its members subscribe to,
// as they were when it last divided them, and the names of those that its members hold. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "server/cluster/cluster_metadata.h"

namespace jangada::server::groups {

class TopicCatalog {
 public:
  struct Topic {
    Uuid id;
    int32_t partitions = 0;  // 0: there is no such topic that clients may read
    friend bool operator==(const Topic&, const Topic&) = default;
  };
  static Topic Find(const ClusterMetadata& metadata, const std::string& name);

  /// Whether topics or ACLs may be others than at the last call.
  bool Follow(const ClusterMetadataPtr& metadata, int64_t now_us);
  /// Forgets all other topics.
  void Watch(const std::set<std::string>& subscribed, const std::set<Uuid>& held,
             const ClusterMetadata& metadata);
  /// Whether a subscribed topic has come, gone or grown since Watch.
  bool IsOutdated(const ClusterMetadata& metadata) const;

  const std::map<std::string, Topic>& subscribed() const { return subscribed_; }
  /// Empty: not known.
  std::string NameOf(const Uuid& id) const;
  /// Of the newest metadata that Watch has seen; nullopt before the first.
  std::optional<uint64_t> version() const { return version_; }

 private:
  std::map<std::string, Topic> subscribed_;
  std::map<Uuid, std::string> names_;
  std::optional<uint64_t> version_;
  ClusterMetadataPtr followed_;
  std::optional<int64_t> follow_again_us_;
};

}  // namespace jangada::server::groups
