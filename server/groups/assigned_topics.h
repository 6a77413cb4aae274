// AssignedTopics: which topics the members of a classic group read. Their protocol has only names,
// so the coordinator notes the id behind each name when it is assigned, and can tell later that
// another topic has taken the name. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "server/cluster/cluster_metadata.h"
#include "server/groups/records.h"

namespace jangada::server::groups {

class AssignedTopics {
 public:
  AssignedTopics() = default;
  explicit AssignedTopics(TopicIdsByName ids) : ids_(std::move(ids)) {}

  /// Follows the topics that the members of `record` hold, and no others. A name that was followed
  /// before keeps its id.
  void Follow(const GroupRecord& record, const ClusterMetadata& metadata);
  /// The names that stand for other topics than at the last call. A topic that is only deleted is
  /// not among them: it may come back from the trash.
  std::set<std::string> TakeReplaced(const ClusterMetadata& metadata);

  /// An id is zero until this node has heard of a topic of that name.
  [[nodiscard]] const TopicIdsByName& ids() const { return ids_; }

 private:
  TopicIdsByName ids_;
  std::optional<uint64_t> compared_version_;  // of the metadata
};

/// The ids of the members that hold a partition of one of these topics.
std::vector<std::string> MembersHolding(const GroupRecord& record,
                                        const std::set<std::string>& topics);

}  // namespace jangada::server::groups
