// Redriver: lists a queue's dead records, discards them, or makes them available again and reports
// those that compaction has removed. It walks the applied dead runs, so one redrive must be applied
// before the next begins. On the partition's shard.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <variant>

#include "base/busy_mark.h"
#include "server/partition/queues/acquirer.h"

namespace jangada::server::queues {

class Redriver {
 public:
  Redriver(QueueCore& core, SettleJournal& journal, const Acquirer& acquirer,
           std::optional<KeyOrder>& order)
      : core_(core),
        journal_(journal),
        acquirer_(acquirer),
        order_(order),
        window_(core.memory()) {}
  ~Redriver();
  Redriver(const Redriver&) = delete;
  Redriver& operator=(const Redriver&) = delete;

  static constexpr size_t kMostListed = 100;

  QueueOutcome List(int64_t from_offset) const;
  /// kRedrive, kRedriveChosen or kDiscardChosen.
  void Resolve(const QueueOrder& order, Callback<Result<QueueOutcome>> done);

 private:
  void Begin();
  /// The next dead offsets to visit; empty if there are none.
  OffsetRange NextDead() const;
  void Walk();
  /// In a later turn, continues the walk, or finishes the redrive if a record could not be read.
  void ResumeLater(const Status& read);
  /// Reopens offsets whose records compaction may have removed. Returns false if it must wait for a
  /// read or for unpacking; the walk then resumes afterwards.
  bool ReopenCompacted(OffsetRange offsets);
  void Reopen(OffsetRange offsets, bool are_gone);
  /// `stop_cause`: why it ends before the last dead record, if it does.
  void Finish(const std::string& stop_cause);

  QueueCore& core_;
  SettleJournal& journal_;
  const Acquirer& acquirer_;
  std::optional<KeyOrder>& order_;
  BatchWindow window_;

  BusyMark busy_;
  /// False if the last redrive's commit failed, since that command may still be applied later.
  bool is_last_applied_ = true;
  BusyMark::Hold hold_;                  // while it walks
  Callback<Result<QueueOutcome>> done_;  // while it walks
  QueueOrder::Kind kind_ = QueueOrder::Kind::kRedrive;
  RangeMap<std::monostate> chosen_;
  QueueOutcome outcome_;
  int64_t next_ = 0;
  int64_t deadline_us_ = 0;
};

}  // namespace jangada::server::queues
