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

enum class RecordState : uint8_t { kAvailable, kDelayed, kAcquired, kArchiving };

struct ClockReading {
  int64_t us = 0;       // monotonic, for locks
  int64_t date_ms = 0;  // from which delays are counted; 0: it is not known
};

class DeliveryTable {
 public:
  struct InFlightState {
    RecordState state = RecordState::kAvailable;
    int32_t delivery_count = 0;  // that have failed
    int64_t until = 0;           // the date of a delayed record, the ClockReading::us of a lock
    DeadLetterReason dead_letter_reason = DeadLetterReason::kNone;
    std::string member = {};  // that holds the lock
    friend bool operator==(const InFlightState&, const InFlightState&) = default;
  };
  /// The runs of each phase, by the order in which they are taken and by their first offsets.
  struct Index {
    struct OfState {
      std::set<std::pair<int64_t, int64_t>> order;
      int64_t records = 0;
    };
    std::array<OfState, 4> states;
    void Add(OffsetRange range, const InFlightState& in_flight);
    void Remove(OffsetRange range, const InFlightState& in_flight);
  };
  using Run = RangeMap<InFlightState, Index>::Run;

  /// `config` outlives the table, and may change.
  DeliveryTable(const QueueState& state, int64_t log_start_offset, const QueueConfig& config);

  /// The first offset that no worker has come by.
  int64_t next() const { return next_; }
  size_t runs() const { return runs_.size(); }
  size_t runs(RecordState state) const { return Of(state).order.size(); }
  int64_t records(RecordState state) const { return Of(state).records; }
  /// The run with the fewest deliveries, the earliest date or lock, or the lowest offset.
  const Run* First(RecordState state) const;
  const Run* Last(RecordState state) const;
  /// Of the ready runs that begin at `offset` or later.
  const Run* FirstAvailableFrom(int64_t offset) const;
  /// The first offset that is not finished.
  int64_t start_offset() const;
  /// The first that is ready, locked or new. It looks at all runs.
  int64_t OldestDue() const;
  std::vector<Run> Within(OffsetRange range) const { return runs_.Within(range); }
  /// The first offsets that are condemned.
  std::vector<int64_t> ArchivingOffsets(size_t most) const;

  // REQUIRES of these three: the offsets are one ready run's, or begin at next().
  void Lock(OffsetRange offsets, int32_t delivery_count, const std::string& member, int64_t now_us);
  void Delay(OffsetRange offsets, int64_t due_ms);
  void Skip(OffsetRange offsets);

  /// Appends the offsets that the member does not hold to `not_held`.
  void Acknowledge(const std::string& member, const Acknowledgement& acknowledgement,
                   ClockReading now, std::vector<OffsetRange>* not_held);
  void ReleaseAllOf(const std::string& member, ClockReading now);
  void ExpireLocks(ClockReading now);
  /// Without counting a delivery.
  void UnlockAll();
  /// Records that wait for the dates in their headers are due now.
  void IgnoreDueDates();
  /// Makes the first delayed runs ready that are due by `date_ms`, and dates those that were
  /// delayed while no date was known. REQUIRES: one is known now.
  void MakeDueAvailable(int64_t date_ms, ClockReading now);
  /// REQUIRES: they are condemned.
  void Archive(OffsetRange offsets);
  /// REQUIRES: they are dead.
  void Reopen(OffsetRange offsets);
  void Trim(int64_t log_start_offset);

  bool has_changes() const { return !changes_.empty(); }
  std::vector<Change> TakeChanges() { return std::exchange(changes_, {}); }

 private:
  const Index::OfState& Of(RecordState state) const {
    return runs_.index().states.at(static_cast<size_t>(state));
  }
  void AcknowledgeHeld(const Run& held, const Acknowledgement& acknowledgement, ClockReading now);
  void Fail(const Run& held, std::optional<int64_t> delay_ms, ClockReading now);
  void BeginArchiving(const Run& held, DeadLetterReason dead_letter_reason);
  void Finish(OffsetRange offsets, Change::Kind kind);
  void Put(OffsetRange offsets, const Unfinished& unfinished);
  void Place(OffsetRange offsets, const Unfinished& unfinished);
  void RecordChange(const Change& change);

  const QueueConfig& config_;
  int64_t next_;
  int64_t log_start_offset_;
  // 1. All lie below next_. 2. Only locked and condemned ones lie below the log start offset.
  RangeMap<InFlightState, Index> runs_;
  std::vector<Change> changes_;
};

}  // namespace jangada::server::queues
