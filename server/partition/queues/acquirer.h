// Acquirer: serves the workers' requests to acquire records, one request at a time. Records that
// are available for another attempt go before new ones. A suspect (delivery_table.h) is alone in
// its answer, and such answers take turns with the others. A request never waits for records to
// arrive. It waits only for the disk, briefly for the bucket, for a batch to be unpacked, and for a
// majority to confirm that this replica still leads. On the partition's shard.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <string>

#include "base/busy_mark.h"
#include "server/partition/queues/acquired_records_builder.h"
#include "server/partition/queues/batch_window.h"
#include "server/partition/queues/due_record_cache.h"
#include "server/partition/queues/key_order.h"
#include "server/partition/queues/local_read_fallback.h"
#include "server/partition/queues/settle_journal.h"

namespace jangada::server::queues {

class Acquirer {
 public:
  /// The limit on the unfinished runs of one queue. There, or without room in a RunBudget, no new
  /// records are acquired, except by a queue that has fewer than kGuaranteedRuns.
  static constexpr size_t kMaxRuns = 100'000;
  static constexpr size_t kGuaranteedRuns = 500;

  /// `order` is empty while the queue keeps no order.
  Acquirer(QueueCore& core, SettleJournal& journal, std::optional<KeyOrder>& order)
      : core_(core), journal_(journal), order_(order) {}
  ~Acquirer();
  Acquirer(const Acquirer&) = delete;
  Acquirer& operator=(const Acquirer&) = delete;

  void Acquire(AcquireRecords request, Callback<Result<AcquiredRecords>> done);
  /// Whether a request would now acquire records, or skip offsets that hold none.
  bool HasWork() const { return LocksLeft() > 0 && Choose().has_value(); }
  bool is_idle() const { return calls_.empty(); }
  bool IsFull() const;
  /// REQUIRES: IsFull().
  std::string WhyFull() const;
  /// Unlocks the records that no worker has been told of yet, if their call began to lock by then.
  void UnlockUnanswered(int64_t by_us);
  /// Unlocks all records of the member that it has not been told of yet.
  void UnlockUnansweredOf(const std::string& member);
  /// The error of the last read if it met damaged data; otherwise empty.
  const std::string& damage() const { return damage_; }
  const LocalReadFallback& fallback() const { return fallback_; }
  bool keeps_batches() const {
    return !fresh_.empty() || !retried_.empty() || !due_records_.empty();
  }
  void DropBatches();
  void ExpireDueRecords(int64_t now_us) { due_records_.Expire(now_us); }

 private:
  struct Call {
    AcquireRecords request;
    Callback<Result<AcquiredRecords>> done;
    AcquiredRecordsBuilder builder = {};
    Status failure = {};
    int reads = 0;
    bool is_suspect = false;
    int64_t locked_us = 0;  // its first record
  };
  struct Unconfirmed {
    QueueWorkerRef worker;
    std::vector<AcquiredRange> ranges;
    int64_t locked_us = 0;
  };
  struct Candidate {
    OffsetRange offsets;
    DeliveryTable::InFlightState state = {};
    bool is_new = false;
  };

  void ServeCalls();
  void Resume(const BusyMark::Hold& hold);
  void Answer();
  void AnswerOnceConfirmed(Call call, AcquiredRecords acquired);
  /// `is_chosen` gets the worker of each call, and the time at which that began to lock.
  void UnlockUnansweredIf(const std::function<bool(const QueueWorkerRef&, int64_t)>& is_chosen);
  void Unlock(const QueueWorkerRef& worker, const std::vector<AcquiredRange>& ranges);
  int64_t LocksLeft() const;
  std::optional<Candidate> Choose() const;
  /// Suspects aside.
  std::optional<Candidate> ChooseOrdinary() const;
  std::optional<Candidate> CandidateOf(const DeliveryTable::Run& available) const;
  /// Takes one step for the call. Returns false if the call is ready to be answered.
  bool Step(Call& call);
  bool TakeFrom(const std::shared_ptr<KeptBatch>& batch, Candidate candidate, Call& call);
  void Skip(OffsetRange offsets);
  void Read(const Candidate& candidate);
  void Unpack(const std::shared_ptr<KeptBatch>& batch);

  QueueCore& core_;
  SettleJournal& journal_;
  std::optional<KeyOrder>& order_;
  std::deque<Call> calls_;
  std::map<uint64_t, Unconfirmed> unconfirmed_;  // by their number among `answers_`
  uint64_t answers_ = 0;
  BatchWindow fresh_{core_.memory()};
  BatchWindow retried_{core_.memory()};
  DueRecordCache due_records_{core_.memory()};  // copied from batches that `retried_` held
  LocalReadFallback fallback_{core_};
  bool is_serving_ = false;
  bool is_turn_of_suspects_ = true;
  BusyMark waiting_;  // for a read, for the thread pool, or for the next turn
  std::string damage_;
};

}  // namespace jangada::server::queues
