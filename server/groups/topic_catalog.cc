#include "server/groups/topic_catalog.h"

#include <algorithm>
#include <utility>

namespace jangada::server::groups {
namespace {

/// The node's authorizer may take new ACLs a moment after the metadata shows them.
constexpr int64_t kAclsSettleUs = 1'000'000;

}  // namespace

TopicCatalog::Topic TopicCatalog::Find(const ClusterMetadata& metadata, const std::string& name) {
  const auto topic = metadata.FindTopic(name);
  if (topic == nullptr || topic->kind != TopicKind::kRecords) return {};
  return {.id = topic->id, .partitions = static_cast<int32_t>(topic->partitions.size())};
}

bool TopicCatalog::Follow(const ClusterMetadataPtr& metadata, int64_t now_us) {
  const ClusterMetadataPtr before = std::exchange(followed_, metadata);
  if (before == nullptr || before->security != metadata->security) {
    follow_again_us_ = now_us + kAclsSettleUs;
    return true;
  }
  if (follow_again_us_ && *follow_again_us_ <= now_us) {
    follow_again_us_.reset();
    return true;
  }
  return !before->topics.IsSameVersion(metadata->topics);
}

void TopicCatalog::Watch(const std::set<std::string>& subscribed, const std::set<Uuid>& held,
                         const ClusterMetadata& metadata) {
  version_ = metadata.version;
  subscribed_.clear();
  std::map<Uuid, std::string> names;
  for (const std::string& name : subscribed) {
    const Topic topic = Find(metadata, name);
    subscribed_[name] = topic;
    if (topic.partitions > 0) names[topic.id] = name;
  }
  bool is_complete = true;
  for (const Uuid& id : held) {
    if (names.try_emplace(id, NameOf(id)).second && !names_.contains(id)) is_complete = false;
  }
  names_ = std::move(names);
  if (is_complete) return;
  for (const auto& topic : metadata.StoredTopics()) {
    if (held.contains(topic->id)) names_[topic->id] = topic->name;
  }
}

bool TopicCatalog::IsOutdated(const ClusterMetadata& metadata) const {
  return std::ranges::any_of(subscribed_, [&metadata](const auto& entry) {
    return Find(metadata, entry.first) != entry.second;
  });
}

std::string TopicCatalog::NameOf(const Uuid& id) const {
  const auto found = names_.find(id);
  return found == names_.end() ? std::string() : found->second;
}

}  // namespace jangada::server::groups
