// OffsetNotes: the committed offsets of one partition of __consumer_offsets, as its leader's tails
// carry them: first of all groups, then of those that have changed. On the coordinator's shard.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "server/backup/tail.h"
#include "server/groups/coordinator.h"

namespace jangada::server::backup {

class OffsetNotes {
 public:
  /// Adds a note to `directory`, if there is anything to say. All groups are named again if that
  /// was last done before `repeat_before_ms`. REQUIRES: the coordinator serves.
  void Write(GroupId group, const groups::Coordinator& coordinator, int64_t date_ms,
             int64_t repeat_before_ms, TailDirectory* directory);

  /// The date of the last note that named all groups.
  int64_t needs_from_ms() const { return all_noted_ms_; }

 private:
  raft::Term term_ = 0;
  raft::Index applied_ = 0;
  int64_t all_noted_ms_ = 0;
  std::map<std::string, uint32_t> noted_;  // a CRC of each group's offsets
};

/// The offsets that a note has of a group; none if the group was deleted. kDataCorrupt.
Result<groups::CommitCommand> DecodeOffsets(const TailDirectory::ConsumerGroup& group);

}  // namespace jangada::server::backup
