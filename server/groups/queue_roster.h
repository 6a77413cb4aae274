// QueueRoster: the workers of the queues that a node coordinates, and their partitions. Workers
// share partitions, so nothing is ever revoked and nothing needs to be logged: after a change of
// the coordinator each worker is listed again with its next heartbeat. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "server/cluster/queue_set.h"
#include "server/groups/queue_requests.h"
#include "server/quotas/user_shares.h"

namespace jangada::server::groups {

class QueueRoster {
 public:
  static constexpr size_t kMaxMembersOfQueue = 10'000;
  /// What all members say of themselves; users share it as user_shares.h says.
  static constexpr size_t kMaxBytes = 32 << 20;
  /// Each worker gets all partitions of a topic that has no more than this. Of a larger topic it
  /// gets so many, or twice its share if that is more.
  static constexpr size_t kSharedPartitions = 64;

  /// The topics that the member has named, sorted; nullptr: it is not listed.
  const std::vector<std::string>* TopicsOf(const std::string& queue,
                                           const std::string& member) const;
  /// Lists the member, or keeps it listed. REQUIRES: the heartbeat has its topics, sorted.
  QueueAssignment Admit(const QueueHeartbeat& heartbeat, const QueueInfo& queue,
                        const ClusterMetadata& metadata, int64_t now_us);
  void Remove(const std::string& queue, const std::string& member);
  /// Removes those whose sessions have ended.
  void Expire(int64_t now_us);

  std::vector<QueueMember> Members(const QueueInfo& queue, const ClusterMetadata& metadata) const;
  size_t CountMembers(const std::string& queue) const;

 private:
  struct Listed {
    QueueMember member;  // without its assignment
    std::string owner;
    size_t assignment_hash = 0;
    int64_t ends_us = 0;
  };
  struct Roll {
    std::map<std::string, Listed> by_id;
    std::map<std::string, std::vector<std::string>> readers;  // of each topic; sorted ids
  };

  static size_t BytesOf(const QueueMember& member);
  static std::vector<AssignedPartitions> Assign(const Roll& all, const QueueMember& member,
                                                const QueueInfo& queue,
                                                const ClusterMetadata& metadata);

  std::map<std::string, Roll> queues_;  // none is empty
  quotas::UserShares bytes_;
  int64_t expire_at_us_ = 0;
};

}  // namespace jangada::server::groups
