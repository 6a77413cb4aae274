// DeliveryTable: one queue in one partition as its leader sees it: the applied state, all that the
// leader has decided since, and who holds which records. The leader's commands commit in their
// order or it ceases to lead, so it never has to take a decision back. Each decision that must last
// leaves a Change for the log. Locks do not, so a new leader offers everything unfinished again.
// Pure.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "server/cluster/queue_config.h"
#include "server/partition/queues/queue_states.h"
#include "server/partition/queues/requests.h"

namespace jangada::server::queues {

enum class Phase : uint8_t { kReady, kDelayed, kLocked, kCondemned };

struct Moment {
  int64_t us = 0;       // monotonic, for locks
  int64_t date_ms = 0;  // from which delays are counted; 0: it is not known
};

class DeliveryTable {
 public:
  struct Standing {
    Phase phase = Phase::kReady;
    int32_t deliveries = 0;  // that have failed
    int64_t until = 0;       // the date of a delayed record, the Moment::us of a lock
    Doom doom = Doom::kNone;
    std::string member = {};  // that holds the lock
    friend bool operator==(const Standing&, const Standing&) = default;
  };
  /// The runs of each phase, by the order in which they are taken and by their first offsets.
  struct Index {
    struct OfPhase {
      std::set<std::pair<int64_t, int64_t>> order;
      int64_t records = 0;
    };
    std::array<OfPhase, 4> phases;
    void Add(OffsetRange range, const Standing& standing);
    void Remove(OffsetRange range, const Standing& standing);
  };
  using Run = RangeMap<Standing, Index>::Run;

  /// `config` outlives the table, and may change.
  DeliveryTable(const QueueState& state, int64_t log_start_offset, const QueueConfig& config);

  /// The first offset that no worker has come by.
  int64_t next() const { return next_; }
  size_t runs() const { return runs_.size(); }
  size_t runs(Phase phase) const { return Of(phase).order.size(); }
  int64_t records(Phase phase) const { return Of(phase).records; }
  /// The run with the fewest deliveries, the earliest date or lock, or the lowest offset.
  const Run* First(Phase phase) const;
  const Run* Last(Phase phase) const;
  /// Of the ready runs that begin at `offset` or later.
  const Run* FirstReadyFrom(int64_t offset) const;
  /// The first offset that is not finished.
  int64_t start_offset() const;
  /// The first that is ready, locked or new. It looks at all runs.
  int64_t OldestDue() const;
  std::vector<Run> Within(OffsetRange range) const { return runs_.Within(range); }
  /// The first offsets that are condemned.
  std::vector<int64_t> Condemned(size_t most) const;

  // REQUIRES of these three: the offsets are one ready run's, or begin at next().
  void Lock(OffsetRange offsets, int32_t deliveries, const std::string& member, int64_t now_us);
  void Delay(OffsetRange offsets, int64_t due_ms);
  void Skip(OffsetRange offsets);

  /// Appends the offsets that the member does not hold to `not_held`.
  void Settle(const std::string& member, const Acknowledgement& acknowledgement, Moment now,
              std::vector<OffsetRange>* not_held);
  void ReleaseAllOf(const std::string& member, Moment now);
  void ExpireLocks(Moment now);
  /// Without counting a delivery.
  void UnlockAll();
  /// Records that wait for the dates in their headers are due now.
  void ForgetDates();
  /// Makes the first delayed runs ready that are due by `date_ms`, and dates those that were
  /// delayed while no date was known. REQUIRES: one is known now.
  void Promote(int64_t date_ms, Moment now);
  /// REQUIRES: they are condemned.
  void Bury(OffsetRange offsets);
  /// REQUIRES: they are dead.
  void Reopen(OffsetRange offsets);
  void Trim(int64_t log_start_offset);

  bool has_changes() const { return !changes_.empty(); }
  std::vector<Change> TakeChanges() { return std::exchange(changes_, {}); }

 private:
  const Index::OfPhase& Of(Phase phase) const {
    return runs_.index().phases.at(static_cast<size_t>(phase));
  }
  void SettleHeld(const Run& held, const Acknowledgement& acknowledgement, Moment now);
  void Fail(const Run& held, std::optional<int64_t> delay_ms, Moment now);
  void Condemn(const Run& held, Doom doom);
  void Finish(OffsetRange offsets, Change::Kind kind);
  void Put(OffsetRange offsets, const Unfinished& unfinished);
  void Place(OffsetRange offsets, const Unfinished& unfinished);
  void Note(const Change& change);

  const QueueConfig& config_;
  int64_t next_;
  int64_t log_start_offset_;
  // 1. All lie below next_. 2. Only locked and condemned ones lie below the log start offset.
  RangeMap<Standing, Index> runs_;
  std::vector<Change> changes_;
};

}  // namespace jangada::server::queues
