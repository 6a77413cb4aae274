// SettleJournal: writes the decisions of a queue's leader into the partition's log, as one command
// for all that have gathered, and tells those who wait for them. On the partition's shard.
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

  /// The next command, for what the table does not hold.
  SettleQueue& Amend() {
    is_amended_ = true;
    return next_;
  }
  /// `done` runs once the decisions that are not written yet are committed; at once if there are
  /// none. kNotLeader: they are not in the log. kTimeout, kShuttingDown: they may be.
  void Await(Callback<Status> done);
  /// At the end of a turn.
  void Write();
  /// The replica takes no commands at present, as while it hands over.
  bool is_refused() const { return retry_timer_.is_pending(); }

 private:
  bool has_unwritten_changes() const { return is_amended_ || core_.table.has_changes(); }
  void OnRefused();

  QueueCore& core_;
  SettleQueue next_;
  bool is_amended_ = false;
  std::vector<Callback<Status>> waiting_;  // for `next_`
  int under_way_ = 0;
  int refusals_ = 0;  // in a row
  Timer retry_timer_{core_.executor()};
};

}  // namespace jangada::server::queues
