// The assignors: who reads which partition in a group that the server divides. The same question
// has the same answer. Pure; any thread.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "server/cluster/partition_view.h"
#include "server/groups/consumer_requests.h"

namespace jangada::server::groups {

// Their names in Kafka's group.remote.assignor.
inline constexpr const char* kUniformAssignor = "uniform";  // Assign
inline constexpr const char* kRangeAssignor = "range";      // AssignRanges

inline bool IsAssignor(const std::string& name) {
  return name == kUniformAssignor || name == kRangeAssignor;
}

struct AssignedMember {
  std::string member_id;
  std::vector<std::string> topics;      // that it wants to read
  std::vector<TopicPartition> reading;  // that it read so far
  TopicNames matched_topics = {};       // it wants to read these too
};

using Assignments = std::map<std::string, std::vector<TopicPartition>>;  // member id -> in order

/// `partitions`: how many each topic has; a topic that is missing has none. Each partition of a
/// topic that anybody wants goes to exactly one who wants it, and nobody has two more than another
/// who could take one of them. Whoever read a partition goes on with it unless balance demands
/// otherwise, so that a rebalance moves as little as it can.
Assignments Assign(const std::vector<AssignedMember>& members,
                   const std::map<std::string, int32_t>& partitions);

/// Cuts each topic into ranges for those who want it, in the order of `members`. So members that
/// want the same topics read the same numbers in those of equal size, as a join of them needs.
Assignments AssignRanges(const std::vector<AssignedMember>& members,
                         const std::map<std::string, int32_t>& partitions);

}  // namespace jangada::server::groups
