// SettleJournal: writes the decisions of a queue's leader into the partition's log, as one command
// for all that have accumulated, and answers the callers that wait for the commit. On the
// partition's shard.
#pragma once

#include <utility>
#include <vector>

#include "base/timer.h"
#include "server/partition/queues/queue_core.h"

namespace jangada::server::queues {

class SettleJournal {
 public:
  explicit SettleJournal(QueueCore& core) : core_(core) {}
  ~SettleJournal();
  SettleJournal(const SettleJournal&) = delete;
  SettleJournal& operator=(const SettleJournal&) = delete;

  /// The next command, to set the fields that do not come from the table. It will be written even
  /// if the table has no changes.
  SettleQueue& Amend() {
    is_amended_ = true;
    return next_;
  }
  /// `done` runs once the decisions that are not written yet are committed; at once if there are
  /// none. kNotLeader: they are not in the log. kTimeout, kShuttingDown: they may be.
  void Await(Callback<Status> done);
  /// No further record leaves the leader until all decisions so far are committed.
  void Fence() { ++fences_; }
  /// `done` runs once a majority has confirmed that this replica leads, and no fence stands.
  void AwaitDeliverable(Callback<Status> done);
  /// Proposes the next command. Called at the end of a turn.
  void Write();
  /// Proposes all decisions at once, with these locks. Later ones are written, and their callers
  /// answered, only if the transfer of leadership fails.
  void HandOver(std::vector<HandedLock> locks);
  /// Whether the replica refuses commands at present, as it does during a transfer of leadership.
  bool is_refused() const { return is_handing_over_ || retry_timer_.is_pending(); }

 private:
  bool has_unwritten_changes() const { return is_amended_ || core_.table.has_changes(); }
  void Propose();
  void OnRefused();

  QueueCore& core_;
  SettleQueue next_;
  bool is_amended_ = false;
  bool is_handing_over_ = false;
  std::vector<Callback<Status>> waiting_;  // for `next_`
  int under_way_ = 0;
  int refusals_ = 0;  // in a row
  uint64_t fences_ = 0;
  uint64_t passed_fences_ = 0;
  Timer retry_timer_{core_.executor()};
};

}  // namespace jangada::server::queues
