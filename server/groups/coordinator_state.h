// CoordinatorState: what the log of one shard of consumer groups results in: groups and their
// committed offsets. A pure function of committed entries: equal logs give equal states, whether
// applied live, replayed after a restart or taken from a checkpoint. No clock: time comes in with
// entries only. Owned by a shard.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "base/result.h"
#include "server/bucket/pending_commits.h"
#include "server/groups/records.h"
#include "server/groups/staged_offsets.h"
#include "server/quotas/user_shares.h"

namespace jangada::server::groups {

/// One group as the log tells it.
struct KeptGroup {
  GroupRecord record;
  /// When it was last used: left by its last member, or committed to while it was empty.
  int64_t idle_since_ms = 0;
  std::map<std::string, TopicOffsets> topics;
  /// Where the server assigns. Then `record` has the epoch and the protocol type, and no members.
  /// A checkpoint holds it apart from the other fields.
  std::optional<ConsumerGroupRecord> consumers = {};
  /// See SetGroupAndTopics. A checkpoint holds them apart too.
  TopicIdsByName assigned_topics = {};
  std::string owner = {};  // see SetOwner; likewise
  /// The serial number of the last stamped commit that changed its offsets; 0: none has. Likewise.
  uint64_t last_commit = 0;

  size_t size() const { return consumers ? consumers->members.size() : record.members.size(); }
  GroupType type() const { return consumers ? GroupType::kConsumer : GroupType::kClassic; }
  static void Fields(auto& m, auto& v) { v(m.record), v(m.idle_since_ms), v(m.topics); }
  friend bool operator==(const KeptGroup&, const KeptGroup&) = default;
};

/// What a shard of groups knows of a commit: enough for a restore to undo it.
struct CommittedOffsets {
  struct Change {
    std::string group;
    std::string topic;
    Uuid topic_id;
    int32_t partition = 0;
    int64_t offset = 0;
    std::optional<OffsetRecord> previous;
    static void Fields(auto& m, auto& v) {
      v(m.group), v(m.topic), v(m.topic_id), v(m.partition), v(m.offset), v(m.previous);
    }
    friend bool operator==(const Change&, const Change&) = default;
  };
  std::vector<Change> changes;

  size_t bytes() const;
  static void Fields(auto& m, auto& v) { v(m.changes); }
  friend bool operator==(const CommittedOffsets&, const CommittedOffsets&) = default;
};

class CoordinatorState {
 public:
  void Apply(const Command& command);

  const std::map<std::string, KeptGroup>& groups() const { return groups_; }
  const KeptGroup* Find(const std::string& group) const;
  const OffsetRecord* FindOffset(const std::string& group, const TopicPartition& where,
                                 const Uuid& topic_id) const;
  const OpenTransactions& transactions() const { return transactions_; }
  const StagedOffsets& staged() const { return staged_; }
  const bucket::PendingCommits<CommittedOffsets>& pending() const { return pending_; }
  /// Of the newest metadata version that topics of commits and groups were looked up in. Whoever
  /// serves offsets must know it, or a later one: else a topic that it misses may merely be new.
  uint64_t metadata_version() const { return metadata_version_; }
  /// What the state takes in memory and in a checkpoint, about.
  size_t bytes() const { return shares_.total() + staged_.bytes(); }
  /// The same by owner, without what is staged.
  const quotas::UserShares& shares() const { return shares_; }

  /// Its own, versioned encoding.
  Bytes Encode() const;
  /// An empty `state` is that of a new shard. kDataCorrupt or kUnsupportedVersion.
  Status Restore(std::string_view state);

  friend bool operator==(const CoordinatorState&, const CoordinatorState&) = default;

 private:
  void Do(const SetGroup& command);
  void Do(const SetGroupAndTopics& command);
  void Do(const CommitCommand& command);
  void Do(const DeleteOffsetsCommand& command);
  void Do(const DeleteGroupCommand& command);
  void Do(const ExpireGroups& command);
  void Do(const DropTopics& command);
  void Do(const BeginTransaction& command);
  void Do(const StageCommand& command);
  void Do(const EndTransactionCommand& command);
  void Do(const ChangeConsumerGroup& command);
  void Do(const SetOwner& command);
  void Do(const StampedEndCommand& command);
  void Do(const bucket::AdvanceWatermark& command);
  void Commit(const CommitCommand& command);
  void SetRecord(KeptGroup* group, GroupRecord record);
  void SetAssignedTopics(KeptGroup* group, TopicIdsByName topics);
  void DropConsumers(KeptGroup* group);
  void RestoreConsumers(fields::Reader* in, bool may_be_none);
  void RestoreAssignedTopics(fields::Reader* in, bool may_be_none);
  void RestoreCommits(fields::Reader* in);
  KeptGroup& Touch(const std::string& group);
  void Erase(std::map<std::string, KeptGroup>::iterator group);
  void EraseTopic(KeptGroup* group, std::map<std::string, TopicOffsets>::iterator topic);

  // 1. shares_ holds the size of each group, with its offsets, under its owner.
  std::map<std::string, KeptGroup> groups_;
  uint64_t metadata_version_ = 0;
  quotas::UserShares shares_;
  // 2. Only producers with an open transaction have staged offsets.
  OpenTransactions transactions_;
  StagedOffsets staged_;
  bucket::PendingCommits<CommittedOffsets> pending_;
};

}  // namespace jangada::server::groups
