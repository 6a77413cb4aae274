#include "server/groups/assigned_topics.h"

#include <algorithm>

#include "server/groups/consumer_protocol.h"
#include "server/groups/topic_catalog.h"

namespace jangada::server::groups {
namespace {

/// The topics in which a member may have a position.
struct HeldTopics {
  std::set<std::string> assigned;
  std::set<std::string> owned;  // a cooperative member kept them while it joined
};

HeldTopics TopicsHeldBy(const MemberRecord& member, const std::string& protocol_type) {
  HeldTopics held;
  if (protocol_type != kConsumerProtocolType && protocol_type != kGrpcProtocolType) return held;
  if (const auto assigned = DecodeAssignment(member.assignment)) {
    for (const TopicPartition& where : *assigned) held.assigned.insert(where.topic);
  }
  // A member of the gRPC API names its former partitions, though it has given all of them up.
  if (protocol_type == kGrpcProtocolType) return held;
  for (const GroupProtocol& protocol : member.protocols) {
    const auto subscription = DecodeSubscription(protocol.metadata);
    if (!subscription) continue;
    for (const TopicPartition& where : subscription->owned) held.owned.insert(where.topic);
  }
  return held;
}

}  // namespace

void AssignedTopics::Follow(const GroupRecord& record, const ClusterMetadata& metadata) {
  const TopicIdsByName before = std::exchange(ids_, {});
  const auto follow = [&](const std::string& name) {
    const auto known = before.find(name);
    ids_[name] = known == before.end() ? TopicCatalog::Find(metadata, name).id : known->second;
  };
  for (const MemberRecord& member : record.members) {
    const HeldTopics held = TopicsHeldBy(member, record.protocol_type);
    for (const std::string& name : held.assigned) follow(name);
    // A member drops a deleted topic with this assignment, but names it as owned until it rejoins.
    for (const std::string& name : held.owned) {
      if (metadata.FindTopic(name) != nullptr) follow(name);
    }
  }
}

std::set<std::string> AssignedTopics::TakeReplaced(const ClusterMetadata& metadata) {
  std::set<std::string> replaced;
  if (std::exchange(compared_version_, metadata.version) == metadata.version) return replaced;
  for (auto& [name, id] : ids_) {
    const Uuid current = TopicCatalog::Find(metadata, name).id;
    if (current.IsZero() || current == id) continue;
    if (!id.IsZero()) replaced.insert(name);
    id = current;
  }
  return replaced;
}

std::vector<std::string> MembersHolding(const GroupRecord& record,
                                        const std::set<std::string>& topics) {
  std::vector<std::string> members;
  for (const MemberRecord& member : record.members) {
    const HeldTopics held = TopicsHeldBy(member, record.protocol_type);
    const bool holds = std::ranges::any_of(topics, [&held](const std::string& name) {
      return held.assigned.contains(name) || held.owned.contains(name);
    });
    if (holds) members.push_back(member.member_id);
  }
  return members;
}

}  // namespace jangada::server::groups
