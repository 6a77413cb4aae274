// DeliveryTable: the state of each record of one queue in one partition, as its leader sees it: the
// applied state, all that the leader has decided since, and which member has acquired which
// records. The leader's commands commit in their order or it ceases to lead, so it never has to
// take a decision back. Each decision that must last leaves a Change for the log. Acquisition locks
// leave none, so a new leader delivers all unfinished records again, but for those whose locks
// its predecessor has handed over.
//
// A record is a suspect if it may be what crashes its workers: its last delivery ended without a
// settlement, and it is close to the delivery limit. Where an older log does not say why a delivery
// failed, a new leader assumes the worse. Pure.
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

/// kBehindKey: it would be available, but KeyOrder holds it. The log does not tell the two apart.
enum class RecordState : uint8_t { kAvailable, kDelayed, kAcquired, kArchiving, kBehindKey };

struct ClockReading {
  int64_t us = 0;       // monotonic, for locks
  int64_t date_ms = 0;  // from which delays are counted; 0: it is not known
};

class DeliveryTable {
 public:
  struct InFlightState {
    RecordState state = RecordState::kAvailable;
    DeadLetterReason dead_letter_reason = DeadLetterReason::kNone;
    bool was_abandoned = false;  // its last failed delivery ended without a settlement
    bool is_inherited = false;   // the lock was handed over, and was not renewed since
    int32_t delivery_count = 0;  // of the deliveries that have failed
    int64_t until = 0;           // the due date (ms), or when the lock expires (us)
    int64_t fell_due_ms = 0;     // the end of its last delay; 0: it had none
    std::string member = {};     // that holds the lock
    int64_t stream = 0;          // of that member; see QueueWorkerRef
    std::string reason = {};     // for the dead letter
    friend bool operator==(const InFlightState&, const InFlightState&) = default;
  };
  /// The runs in each state, sorted by the order in which they are taken, then by first offset.
  struct Index {
    struct OfState {
      std::set<std::pair<int64_t, int64_t>> order;
      int64_t records = 0;
    };
    std::array<OfState, 5> states;
    void Add(OffsetRange range, const InFlightState& in_flight);
    void Remove(OffsetRange range, const InFlightState& in_flight);
  };
  using Run = RangeMap<InFlightState, Index>::Run;
  /// Of the records that are available, behind their keys, acquired or new.
  struct Oldest {
    int64_t undelayed_offset = 0;        // the first of those that had no delay
    std::optional<int64_t> fell_due_ms;  // the earliest of the others
  };

  /// `config` outlives the table, and may change.
  DeliveryTable(const QueueState& state, int64_t log_start_offset, const QueueConfig& config);

  /// The first offset that was never acquired.
  int64_t next() const { return next_; }
  size_t runs() const { return runs_.size(); }
  size_t runs(RecordState state) const { return Of(state).order.size(); }
  int64_t records(RecordState state) const { return Of(state).records; }
  /// The run with the fewest deliveries, the earliest date or lock, or the lowest offset.
  const Run* First(RecordState state) const;
  /// The delayed run that falls due last.
  const Run* LastDue() const;
  /// The delayed run with the lowest offset, unless many other runs come before it.
  const Run* OldestDelayed() const;
  /// The available run with the most deliveries, suspects aside.
  const Run* LastAvailable() const;
  /// The first of the available runs that begin at `offset` or later, suspects aside.
  const Run* FirstAvailableFrom(int64_t offset) const;
  /// The same among the suspects.
  const Run* FirstSuspectFrom(int64_t offset) const;
  bool IsSuspect(const InFlightState& in_flight) const;
  /// A worker that is too busy for a suspect returns it. No suspect is offered until this time, so
  /// that the worker gets other records.
  int64_t suspects_wait_until_us() const { return suspects_wait_until_us_; }
  /// The first offset that is not finished.
  int64_t start_offset() const;
  /// INT64_MAX: there is none below next().
  int64_t FirstUnfinishedFrom(int64_t offset) const;
  /// nullopt: it is finished or new.
  std::optional<RecordState> StateOf(int64_t offset) const;
  std::vector<OffsetRange> Locked() const;
  /// It visits all available and acquired runs.
  Oldest OldestDue() const;
  std::vector<Run> Within(OffsetRange range) const { return runs_.Within(range); }
  /// Up to `most` of the lowest offsets that wait for their dead letters.
  std::vector<int64_t> ArchivingOffsets(size_t most) const;

  // REQUIRES, for these three: the offsets lie in one available run, or begin at next().
  void Lock(OffsetRange offsets, InFlightState before, const QueueWorkerRef& worker,
            int64_t now_us);
  void Delay(OffsetRange offsets, int64_t due_ms);
  void Skip(OffsetRange offsets);
  /// Those that are available, or new from next() on, are behind their keys now.
  void Hold(OffsetRange offsets);
  /// Those that are behind their keys are available now.
  void Release(OffsetRange offsets);

  /// Appends the offsets that the member does not hold to `not_held`. A renewal with a delay
  /// shortens the lock to that time: the node of a gRPC worker sends it when it has lost touch with
  /// the worker, which may still renew or return the record from another node.
  void Acknowledge(const QueueWorkerRef& worker, const Acknowledgement& acknowledgement,
                   ClockReading now, std::vector<OffsetRange>* not_held);
  void ReleaseAllOf(const std::string& member, ClockReading now);
  void ExpireLocks(ClockReading now);
  /// The locks whose workers follow the partition to its next leader.
  std::vector<HandedLock> LocksToHandOver(int64_t now_us) const;
  /// `since_us`: when the locks were handed over. One that runs out without a renewal costs no
  /// delivery, since its worker may have returned the record at the last moment.
  void Inherit(const std::vector<HandedLock>& locks, int64_t since_us);
  /// Makes all acquired records available again, without counting a delivery.
  void UnlockAll();
  /// Records that wait for the dates in their headers are due now.
  void IgnoreDueDates();
  /// Makes a limited number of the runs that are due by `date_ms` available. Runs that were delayed
  /// while the date was unknown get their due date. REQUIRES: the date is known now.
  void MakeDueAvailable(int64_t date_ms, ClockReading now);
  /// REQUIRES: the records are archiving.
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
  void ChangeState(OffsetRange offsets, RecordState from, RecordState to);
  void AcknowledgeHeld(Run held, const Acknowledgement& acknowledgement, ClockReading now);
  void Return(const Run& held, int64_t delay_ms, ClockReading now);
  void Renew(Run held, std::optional<int64_t> within_ms, int64_t now_us);
  void Abandon(Run held, ClockReading now);
  void Fail(const Run& held, std::optional<int64_t> delay_ms, ClockReading now);
  /// The run's `reason` is logged with it.
  void BeginArchiving(const Run& held, DeadLetterReason dead_letter_reason);
  void Finish(OffsetRange offsets, Change::Kind kind);
  /// `before` gives what only the leader knows of the records.
  void Put(OffsetRange offsets, Unfinished unfinished, const InFlightState& before);
  void Place(OffsetRange offsets, const Unfinished& unfinished, const InFlightState& before);
  int64_t FirstRankOfSuspects() const;
  /// The first available run with a rank in [from_rank, to_rank) that begins at `offset` or later.
  const Run* FindAvailable(int64_t from_rank, int64_t to_rank, int64_t offset) const;
  void RecordChange(const Change& change);

  const QueueConfig& config_;
  int64_t next_;
  int64_t log_start_offset_;
  int64_t suspects_wait_until_us_ = 0;
  // 1. All runs lie below next_. 2. Only acquired and archiving runs lie below the log start
  // offset.
  RangeMap<InFlightState, Index> runs_;
  std::vector<Change> changes_;
};

}  // namespace jangada::server::queues
