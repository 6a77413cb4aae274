// GroupMember: membership in a consumer group (group.proto). A thread of its own sends heartbeats
// and takes the membership to another node when a stream breaks, so its owner may block for long.
// The methods belong to one thread, which is not the client's.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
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
  std::string member_id = {};
  int32_t generation = -1;
  std::vector<GroupOffset> partitions = {};  // with their offsets when they came; -1: none
  // Of an incremental member, whose `partitions` stay until it has released them.
  std::set<TopicPartition> revoked = {};
  bool awaits_more = false;  // partitions may come that others have yet to give up
  uint64_t losses = 0;       // how often it has lost all; an owner may miss the phase kLost
};

struct MemberOptions {
  std::string group;
  std::vector<std::string> topics;
  std::string client_id;
  bool incremental = false;  // it gives up only the partitions that move
  std::string instance_id = {};
  int64_t session_timeout_ms = 45'000;
  /// It leaves if its owner calls neither Await nor HasNews for so long. 0: it never does.
  int64_t max_idle_ms = 0;
  /// Called when Await has something new, on any thread. It must not call the member.
  std::function<void()> on_change = [] {};
};

class GroupMember {
 public:
  /// Begins to join. `client` outlives it.
  GroupMember(Client& client, MemberOptions options);
  /// Leaves the group. Where no node takes that, the group waits for the session to time out. A
  /// static member only falls silent, so that its successor gets its partitions.
  ~GroupMember();
  GroupMember(const GroupMember&) = delete;
  GroupMember& operator=(const GroupMember&) = delete;

  /// Waits at most so long for a version other than `version`, and answers the present one. An
  /// error has ended the membership for good.
  Result<Membership> Await(uint64_t version, int64_t timeout_ms);
  /// Whether Await would answer at once.
  bool HasNews(uint64_t version);
  /// The present state without its partitions. Unlike after Await, commits still count as made
  /// before the last loss.
  Membership Peek() const;
  /// The membership has ended because of `max_idle_ms`.
  bool has_idled() const;
  /// The group has not answered for a whole session.
  bool is_overdue() const;
  /// Why the group does not hear this member at present; empty: it does.
  std::string trouble() const;

  /// Commits what was read in `generation`, which does not matter to an incremental member.
  /// kFailedPrecondition: the group has gone on without this member. kUnavailable: no coordinator
  /// took it in time. kTimeout: a try is unanswered, and may have been carried out.
  Status Commit(int32_t generation, const std::vector<GroupOffset>& offsets, int64_t timeout_ms);
  /// One try of the same, which does not block. It replaces the last one.
  void CommitInBackground(int32_t generation, const std::vector<GroupOffset>& offsets);
  /// nullopt: the last of those is under way.
  std::optional<Status> BackgroundOutcome() const;
  /// Gives up the partitions that were revoked in `version`. False: a later one has come.
  bool Release(uint64_t version);

 private:
  class Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace jangada::client
