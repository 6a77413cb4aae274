// GroupConsumer::Impl: follows what the group tells its member, runs the callbacks, and commits. It
// runs on its user's thread.
#pragma once

#include <atomic>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "client/consumer/group_member.h"
#include "client/consumer/held_partitions.h"
#include "jangada/group_consumer.h"

namespace jangada::client {

class GroupConsumer::Impl {
 public:
  Impl(GroupConsumer& owner, Client& client, GroupConsumerOptions options);

  const ForkGuard& fork_guard() const { return core_.fork_guard; }
  HeldPartitions& held() { return held_; }

  Result<ConsumedRecords> Poll(int64_t timeout_ms);
  void Wakeup();
  Status Commit(const std::vector<GroupOffset>& offsets, int64_t timeout_ms);
  Status CommitTransaction(TransactionalProducer& producer, int64_t timeout_ms);
  GroupMembership membership() const;
  void Rewind();
  std::string trouble() const;
  Status Close(int64_t timeout_ms);
  /// Close without callbacks, and without the last Poll's records.
  void Abandon();

 private:
  /// A transaction that CommitTransaction has begun to end.
  struct Ending {
    bool has_begun = false;
    std::vector<GroupOffset> offsets;
    Status why_aborted;  // ok: it is being committed
  };

  Status CheckUsable() const;
  Status FollowGroup();
  void Follow(const Membership& news);
  void LoseAll();
  void Revoke(const std::vector<TopicPartition>& partitions);
  void Drop(const std::vector<TopicPartition>& partitions);
  /// False: the new partitions must not be read yet.
  bool Announce();
  void DoChores();
  void CommitInBackground();
  void CommitOrWarn(const std::vector<GroupOffset>& offsets, int64_t timeout_ms);
  void WarnOfTrouble();
  bool IsLost() const;
  Error AbortedBy(const Ending& ending, int64_t timeout_ms);

  GroupConsumer& owner_;
  Client& client_;
  Core& core_;
  const GroupConsumerOptions options_;
  HeldPartitions held_;
  std::atomic<bool> woken_ = false;
  bool is_busy_ = false;  // in Poll or Close
  bool is_closed_ = false;

  Membership followed_;                   // without its partitions
  bool is_lost_ = false;                  // what it holds, until on_lost has returned
  std::set<TopicPartition> unannounced_;  // on_assign has yet to return for these
  std::set<TopicPartition> unreleased_;   // dropped, while the group may still count them as held
  int64_t announce_by_us_ = 0;

  std::vector<GroupOffset> committing_;  // in the background
  std::optional<Ending> ending_;

  int64_t chores_at_us_ = 0;
  int64_t look_for_topics_at_us_ = 0;
  int troubled_chores_ = 0;  // in a row

  std::optional<GroupMember> member_;  // ends first: it notifies `held_`
};

}  // namespace jangada::client
