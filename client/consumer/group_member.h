// GroupMember: membership in a consumer group (group.proto). A thread of its own sends heartbeats
// and takes the membership to another node when a stream breaks, so its owner may block for long.
// The methods belong to one thread, which is not the client's.
#pragma once

#include <cstdint>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "base/result.h"
#include "jangada/client.h"

namespace jangada::client {

/// What the group last told a member.
struct Membership {
  enum class Phase : uint8_t {
    kJoining,   // it has no partitions
    kReading,   // it reads `partitions`
    kRevoking,  // it is to stop reading (`revoked`, if incremental), commit and call Release
    kLost,      // the same, but others may read its partitions already, and commits fail
  };
  uint64_t version = 0;  // grows with each change of the other fields
  Phase phase = Phase::kJoining;
  int32_t generation = -1;
  std::vector<GroupOffset> partitions = {};  // with their offsets when they came; -1: none
  // Of an incremental member, whose `partitions` stay until it has released them.
  std::set<TopicPartition> revoked = {};
  bool awaits_more = false;  // partitions may come that others have yet to give up
  uint64_t losses = 0;       // how often it has lost all; an owner may miss the phase kLost
};

class GroupMember {
 public:
  /// Begins to join. `client` outlives it. An `incremental` member gives up only the partitions
  /// that move.
  GroupMember(Client& client, std::string group, std::string topic, bool incremental = false);
  /// Leaves the group. Where no node takes that, the group waits for the session to time out.
  ~GroupMember();
  GroupMember(const GroupMember&) = delete;
  GroupMember& operator=(const GroupMember&) = delete;

  /// Waits at most so long for a version other than `version`, and answers the present one. An
  /// error has ended the membership for good.
  Result<Membership> Await(uint64_t version, int64_t timeout_ms);
  /// Why the group does not hear this member at present; empty: it does.
  std::string trouble() const;

  /// Commits what was read in `generation`, which does not matter to an incremental member.
  /// kFailedPrecondition: the group has gone on without this member. kUnavailable: no coordinator
  /// confirmed it in time.
  Status Commit(int32_t generation, const std::vector<GroupOffset>& offsets, int64_t timeout_ms);
  /// Gives up the partitions that were revoked in `version`, unless a later one has come.
  void Release(uint64_t version);

 private:
  class Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace jangada::client
