// BatchedHeartbeats: the heartbeats of all groups of one shard, in one message a peer and interval.
// An idle node holds thousands of groups in which nothing happens; a heartbeat and an answer for
// each would be nearly all of its work. So each node tells each peer once which groups it leads and
// in which it follows the peer, then only what changed, and every batched heartbeat says "all of
// this still holds".
//
// What a batched heartbeat says of a group is what its replica would say itself in a heartbeat or
// in the answer to one, and nothing else comes of it: a follower waits on, check-quorum counts a
// follower in. No lease, no vote, no commit, no read. A message that is lost, late or doubled does
// what a lost, late or doubled heartbeat does: whoever lacks a part of the lists says so, vouches
// for nobody and asks for all of them; meanwhile the groups send heartbeats of their own, as they
// do to a peer that lags. A shard that hangs batched heartbeats no more, so its groups are as
// silent as it is.
//
// So a group in which nothing happens costs nothing: its replicas arm no timer while the batched
// heartbeats speak for them, and are woken when one falls silent.
//
// The peer acknowledges each round, so the rounds also measure a lane's backlog. That paces the
// groups' own heartbeats and pre-votes (send_window.h), and tells them when an answer is only late.
//
// Two nodes may have different numbers of shards. Their groups are divided into lanes, as many as
// the least common multiple of both numbers, so that each lane connects one shard here with one
// shard there. Each lane has its own messages and lists. With equal numbers, a shard is one lane.
//
// Owned by its shard.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <unordered_map>
#include <unordered_set>
#include <vector>

#include "base/executor.h"
#include "base/ids.h"
#include "raft/types.h"
#include "server/replication/listening_clock.h"
#include "server/replication/send_window.h"
#include "server/replication/transport.h"

namespace jangada::server {

/// What a replica says of itself until it says otherwise.
struct HeartbeatState {
  enum class Kind : uint8_t { kNone, kLeads, kFollows };
  Kind kind = Kind::kNone;
  raft::Term term = 0;
  std::vector<NodeId> peers;  // leads: the other members; follows: the leader alone
  raft::Index commit = 0;     // follows: its commit index
};

/// A replica that batched heartbeats speak for.
class HeartbeatMember {
 public:
  virtual ~HeartbeatMember() = default;
  virtual HeartbeatState CurrentHeartbeatState() const = 0;
  /// Takes in what the batched heartbeats say, for they may soon say otherwise.
  virtual void HearHeartbeats() const = 0;
  /// A peer says something else of the group than before, or fell silent.
  virtual void OnHeartbeatChange() = 0;
  /// The group's turn in the SendWindow to `peer`: see SendWindow::Resend.
  virtual size_t OnTurnToSend(NodeId peer) = 0;
};

/// What a peer's batched heartbeats say of a group.
struct HeartbeatSign {
  int64_t at_us = 0;   // when it last said so, by the batched heartbeats' clock
  bool fresh = false;  // and goes on saying so, as far as can be known
};

/// A peer's last acknowledgement, if it came late. By the batched heartbeats' clock.
struct LateAcknowledgement {
  int64_t at_us = 0;
  int64_t delivered_us = 0;  // the peer had received what was sent before
};

class BatchedHeartbeats {
 public:
  struct Options {
    NodeId self;
    uint32_t shard = 0;
    uint32_t shards = 1;
    int64_t interval_us = 100'000;
  };

  /// Both outlive the batched heartbeats.
  BatchedHeartbeats(const Options& options, Executor& executor, Transport& transport);
  ~BatchedHeartbeats();
  BatchedHeartbeats(const BatchedHeartbeats&) = delete;
  BatchedHeartbeats& operator=(const BatchedHeartbeats&) = delete;

  /// `member` outlives its membership. Nothing is said of it before its first change.
  void Join(GroupId group, HeartbeatMember& member);
  /// Nothing, where another member has taken the group's place since.
  void Leave(GroupId group, const HeartbeatMember& member);
  /// The member's stance may have changed: it is asked for it before the next batched heartbeat.
  void NoteChange(GroupId group) { changed_.insert(group); }
  /// Asks it now. For a change that is rare this costs less: the member is still in the cache.
  void TakeHeartbeatState(GroupId group);

  void OnHeartbeatBatch(NodeId from, const HeartbeatBatch& heartbeats);

  /// `leader` says that it leads the group in `term`; nullopt: it does not.
  std::optional<HeartbeatSign> FromLeader(GroupId group, NodeId leader, raft::Term term) const;
  /// `peer` says that it follows this node in `term`, holds `commit`, and hears this node say that
  /// it leads; nullopt: it does not say all of that.
  std::optional<HeartbeatSign> FromFollower(GroupId group, NodeId peer, raft::Term term,
                                            raft::Index commit) const;
  /// nullopt: the group's lane to `peer` has no backlog that is known.
  std::optional<LateAcknowledgement> Backlog(GroupId group, NodeId peer) const;
  /// Whether the group's heartbeat or pre-vote request may leave. If not, it gets OnTurnToSend.
  bool Admit(GroupId group, NodeId peer, size_t cost);
  /// Grows with each batched heartbeat that came in: while it stands still, so does what peers say.
  uint64_t heard() const { return heard_; }
  size_t member_count() const { return members_.size(); }
  /// By which this shard's replicas judge who is silent.
  const ListeningClock& clock() const { return clock_; }

 private:
  /// A peer that has missed so many is silent.
  static constexpr int64_t kSilentIntervals = 3;

  struct Told {  // one group led here
    raft::Term term = 0;
    uint64_t since_round = 0;  // that told it; 0: none yet
  };
  struct Standing {  // in a group, as we follow or as the peer does
    raft::Term term = 0;
    raft::Index commit = 0;
    friend bool operator==(const Standing&, const Standing&) = default;
  };
  struct Lane {
    // What we say. P1. A line that is in no news_ was told. P2. A line of term 0 is news, and goes
    // once it is told.
    uint64_t round = 0;  // of the last batched heartbeat to it
    bool whole_due = true;
    uint64_t whole_round = 0;  // the last that had the whole lists
    uint64_t whole_pause = 0;  // rounds until the next may; grows until the peer has them
    SendWindow window;
    std::unordered_map<GroupId, Told> led;
    std::unordered_map<GroupId, Standing> followed;
    std::unordered_set<GroupId> news_led;  // the lines that the next batched heartbeat must carry
    std::unordered_set<GroupId> news_followed;

    // What it says. P3. Both maps are all that it said up to its_round; empty while that is 0.
    uint64_t its_round = 0;
    std::unordered_map<GroupId, raft::Term> its_led;
    std::unordered_map<GroupId, Standing> its_followed;
    int64_t heard_at_us = 0;     // its last batched heartbeat that added up
    uint64_t hears = 0;          // our newest round that it said it has
    int64_t answered_at_us = 0;  // when it said so
    bool heard_fresh = false;    // both as the last round saw them: it wakes members when one ends
    bool answer_fresh = false;
  };
  struct Peer {
    uint32_t lane_count = 1;
    std::map<uint32_t, Lane> lanes;  // those of this shard that were used
  };
  struct Member {
    HeartbeatMember* replica = nullptr;  // null: it left, and its peers are not told yet
    std::vector<NodeId> peers;           // that its last stance concerned
  };

  Peer& PeerOf(NodeId node);
  Lane& LaneOf(NodeId node, GroupId group);
  const Lane* FindLane(NodeId node, GroupId group) const;
  void ChangeLaneCount(NodeId node, uint32_t lane_count);
  void Arm();
  void Round();
  void SetLines(Lane* lane, GroupId group, raft::Term led, const Standing& followed);
  void Tell(NodeId node, uint32_t number, Lane* lane);
  static bool TakeWholeDue(Lane* lane);
  void AdvanceWindow(NodeId node, Lane* lane, bool has_told);
  void NoteAnswer(Lane* lane, uint64_t heard_round);
  static void TakeLines(const HeartbeatBatch& heartbeats, Lane* lane);
  void NoteSilence(NodeId node, Lane* lane);
  /// Of one lane, or of all.
  std::vector<GroupId> GroupsWith(NodeId node, const Lane* lane = nullptr) const;
  static std::vector<GroupId> GroupsIn(const HeartbeatBatch& heartbeats);
  HeartbeatMember* Find(GroupId group) const;
  void Wake(const std::vector<GroupId>& groups);
  HeartbeatSign Sign(int64_t at_us) const;

  // Constant after construction.
  const Options options_;
  Executor& executor_;
  Transport& transport_;

  // Owned by the shard.
  Executor::TimerId timer_ = 0;
  ListeningClock clock_;
  uint64_t heard_ = 0;
  std::unordered_map<GroupId, Member> members_;
  std::unordered_set<GroupId> changed_;
  std::map<NodeId, Peer> peers_;
};

}  // namespace jangada::server
