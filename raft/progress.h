// Progress: what a leader knows of one peer, and how much it may send to it. Probing, it sends one
// append and waits for the answer; replicating, it keeps a window of entries and bytes in flight; a
// peer that needs trimmed entries gets the checkpoint. Plain value of the leader's role.
//
// An entry is sent once, unless the peer says that it lacks it: on a slow line a silence says
// nothing. After one the peer is asked, by an append without entries that follows all that was sent
// and arrives behind it.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>

#include "base/compact_queue.h"
#include "raft/types.h"

namespace jangada::raft {

struct Window {
  size_t max_entries = 0;
  size_t max_bytes = 0;
};

class Progress {
 public:
  enum class Mode : uint8_t { kProbe, kReplicate, kSnapshot };

  Progress(Index next, Ticks now) : next_(next), probed_(next - 1), heard_at_(now) {}

  Mode mode() const { return mode_; }
  Index match() const { return match_; }
  Index next() const { return next_; }
  Ticks heard_at() const { return heard_at_; }
  bool is_unmet() const { return unmet_; }
  uint64_t read_acknowledged() const { return read_acknowledged_; }
  size_t inflight_bytes() const { return inflight_bytes_; }

  // ---- what may be sent ----
  /// The entries to order now, given the leader's last index; an empty range is an append without
  /// entries. nullopt: nothing to send, or no room, or an answer is awaited.
  std::optional<IndexRange> Sendable(Index last, const Window& window) const;
  /// Room in the window, for one order. At least 1: one entry always fits into an empty window.
  size_t BytesLeft(const Window& window) const;
  void Ordered(IndexRange range) { ordered_ = range; }
  /// The shell attached entries up to `last`; none of those that were ordered: it could not, and is
  /// asked again when the peer is next heard. An answer to an order that was given up is ignored.
  void Sent(Index last, size_t bytes, Ticks now);
  /// It matches the leader's log up to its end, `last`, and nothing is on its way.
  bool HasEverything(Index last) const {
    return mode_ == Mode::kReplicate && match_ == last && inflight_.empty() &&
           !ordered_.has_value() && !unmet_;
  }
  bool WantsSnapshot() const { return mode_ == Mode::kSnapshot && !snapshot_ordered_; }
  void SnapshotOrdered(Ticks now);
  void SnapshotSent(Ticks now) { sent_at_ = now; }

  // ---- what the peer says ----
  /// Any message of this term from it.
  void Heard(Ticks now);
  /// A sign of life that is no message of the group: it ends no waiting.
  void HeardAt(Ticks at) { heard_at_ = std::max(heard_at_, at); }
  /// The leader itself could not listen for so long.
  void Forgive(Ticks ticks, Ticks now) {
    heard_at_ = std::max(heard_at_, std::min(heard_at_ + ticks, now));
  }
  void ReadAcknowledged(uint64_t read_id);
  /// Returns whether match grew.
  bool Accepted(Index match, Ticks now);
  /// Whether a rejection of an append after `rejected` is news, and not an echo of an older round.
  bool IsNews(Index rejected) const;

  // ---- changes of mode ----
  void Probe(Index next);
  /// It lost entries that it had acknowledged: what it matched is forgotten.
  void Repair(Index next);
  void NeedSnapshot();
  /// Messages to it may have been lost. Nothing is sent until it is heard again, and nothing but a
  /// question then, until it has said what it holds.
  void Unreachable();
  /// At a heartbeat's answer, after nothing moved for the patience given. Appends or their answers
  /// may have been lost, or wait: the peer is asked. A snapshot is sent once more, and so is what
  /// the peer itself lost after it had acknowledged it.
  void AskIfOverdue(Index last_synced, Ticks now, Ticks append_patience, Ticks snapshot_patience);

  // P1. match_ < next_.
  // P2. inflight_bytes_ is the sum over inflight_, whose `last`s ascend and lie in (match_, next_).
  void CheckInvariants() const;

 private:
  struct Append {
    Index last = 0;
    size_t bytes = 0;
  };

  Mode mode_ = Mode::kProbe;
  Index match_ = 0;  // its log equals ours up to here, and is synced there
  Index next_ = 1;   // the first entry to send
  CompactQueue<Append> inflight_;
  size_t inflight_bytes_ = 0;
  std::optional<IndexRange> ordered_;  // the order that the shell has not answered yet
  Index probed_;                       // probing: what is sent, or was, begins after this entry
  bool waiting_ = false;               // probing: an answer is awaited
  bool ask_due_ = false;               // what is next is a question
  bool held_ = false;                  // the shell could not send: not before the peer is heard
  // Not heard since this leader began, or since it was reported unreachable: what went to it
  // meanwhile may have met nobody.
  bool unmet_ = true;
  bool snapshot_ordered_ = false;
  Ticks sent_at_ = 0;  // of the last append or snapshot, or the last progress
  Ticks heard_at_ = 0;
  uint64_t read_acknowledged_ = 0;  // newest read round that it answered
};

}  // namespace jangada::raft
