// ElectionQueue: bounds how many groups of one shard hold an election at the same time. When
// thousands campaign at once, their votes wait behind each other for longer than the election
// timeout, so all of them start again, and again. Here the others wait in line, without a timer,
// and each election that ends lets the next begin: the pace is what the cluster can do. While a
// line waits and elections are quick, more of them run at once, and share frames and syncs.
//
// Only the start of a campaign is delayed, which Raft's safety does not depend on. Votes are always
// answered, and the controller never waits. Owned by its shard.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <unordered_map>
#include <unordered_set>

#include "base/compact_queue.h"
#include "base/executor.h"
#include "base/ids.h"
#include "raft/ready.h"

namespace jangada::server {

class ElectionQueue {
 public:
  /// A group that finds no majority gives up its place after this long: in the pre-vote, which
  /// writes nothing, and in each later step.
  static constexpr int64_t kPreVoteUs = 100'000;
  static constexpr int64_t kStepUs = 1'000'000;

  /// `limit` elections may always run. Each that is won within `quick_us` makes room for one more,
  /// and each slower one takes that back. `wake` tells a waiting group that its turn has come:
  /// within that call it is admitted.
  ElectionQueue(size_t limit, int64_t quick_us, Executor& executor,
                std::function<void(GroupId)> wake);
  ~ElectionQueue();
  ElectionQueue(const ElectionQueue&) = delete;
  ElectionQueue& operator=(const ElectionQueue&) = delete;

  /// Whether the group may campaign now. If not it is in line, and will be woken.
  bool Admit(GroupId group);
  bool IsWaiting(GroupId group) const { return waiting_.contains(group); }
  /// An election ends when the replica follows, or leads and is `ready` to serve.
  void OnRoleChange(GroupId group, raft::Role role, bool ready);

  size_t limit() const { return limit_; }
  size_t waiting() const { return line_.size(); }

 private:
  struct Place {
    int64_t since_us = 0;
    int64_t until_us = 0;
  };

  void Hold(GroupId group, int64_t for_us);
  void ResizeWindow(int64_t took_us);
  void WakeWithin(int64_t delay_us);
  void WakeNext();

  // Constant after construction.
  const size_t limit_;
  const int64_t quick_us_;
  Executor& executor_;
  const std::function<void(GroupId)> wake_;

  // Owned by the shard.
  size_t window_;  // how many may run now; limit_ while nobody waits
  std::unordered_map<GroupId, Place> running_;
  int64_t keep_until_us_ = 0;  // no place expires before
  CompactQueue<GroupId> line_;
  std::unordered_set<GroupId> waiting_;  // the groups in line_
  std::optional<GroupId> woken_;
  Executor::TimerId timer_ = 0;  // set while any group waits
  int64_t timer_at_us_ = 0;
};

}  // namespace jangada::server
