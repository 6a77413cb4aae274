#include "server/partition/batch_proposer.h"

#include <optional>
#include <string>
#include <utility>

#include "storage/record_batch/record_batch.h"

namespace jangada::server {

BatchProposer::BatchProposer(const PartitionCore& core)
    : core_(core),
      repeated_({.shard = core.executor(),
                 .where = core.where(),
                 .state = core.state(),
                 .replica = &core.replica(),
                 .checker = core.options().duplicate_checker,
                 .max_bytes = core.options().max_waiting_bytes}) {}

Result<int64_t> BatchProposer::Propose(const ValidBatch& batch) {
  Bytes payload = batch.bytes;
  int64_t append_time_ms = -1;
  if (core_.config().timestamp_type == TimestampType::kLogAppendTime) {
    append_time_ms = core_.context().DateMs();
    TRY_ASSIGN(std::string stamped, storage::WithAppendTime(payload.view(), append_time_ms));
    payload = Bytes(std::move(stamped));
  }
  const uint32_t crc = storage::CrcOfValidBatch(payload.view());
  const uint64_t flight = ++last_flight_;
  const int64_t base_offset = replica_.next_offset();
  auto acknowledge = [this, flight, repeatable = batch.producer.has_value(), append_time_ms,
                      call = batch.call](const Result<Proposed>& proposed) {
    if (!proposed.ok()) return Acknowledge(flight, repeatable, proposed.error(), *call);
    Acknowledge(flight, repeatable,
                ProduceResult{.base_offset = proposed->base_offset,
                              .log_append_time_ms = append_time_ms,
                              .log_start_offset = state_.log_start_offset(),
                              .duplicate = false},
                *call);
  };
  const Status accepted = replica_.TryAppend(
      raft::EntryType::kRecords, std::move(payload), batch.record_count,
      core_.lifetime().Guard(std::move(acknowledge)), batch.call->deadline_us(), crc);
  if (!accepted.ok()) return accepted.error();
  if (batch.producer) in_flight_.OnProposed(*batch.producer, flight);
  return base_offset;
}

void BatchProposer::AddRepetition(RepeatedBatch batch) {
  const uint64_t flight = in_flight_.LastFlightOf(batch.producer);
  repeated_.Add(std::move(batch), flight);
}

ProduceResult BatchProposer::DuplicateOf(const Producers::Appended& original) const {
  const bool stamped = core_.config().timestamp_type == TimestampType::kLogAppendTime;
  return {.base_offset = original.base_offset,
          .log_append_time_ms = stamped ? original.timestamp_ms : -1,
          .log_start_offset = state_.log_start_offset(),
          .duplicate = true};
}

void BatchProposer::Acknowledge(uint64_t flight, bool repeatable,
                                const Result<ProduceResult>& result, ProduceCall& call) {
  // While this replica leads, the batch may still be applied: a call that repeats it waits for
  // that.
  const bool may_come = !result.ok() && result.error().code == ErrorCode::kTimeout;
  if (repeatable && may_come && replica_.IsReadyLeader()) {
    orphaned_flights_.insert(flight);
  } else {
    repeated_.OnFlightEnded(flight, result);
  }
  call.Answer(result);
}

/// The calls of batches that are still waited for are answered by Replica once this entry is noted
/// as applied; only those whose own call gave up are answered here.
void BatchProposer::OnBatchApplied(const raft::Entry& entry) {
  const std::optional<ProducerBatch> batch = PartitionState::ProducerOf(entry);
  if (!batch) return;
  const std::optional<uint64_t> flight = in_flight_.OnApplied(*batch);
  if (!flight || orphaned_flights_.erase(*flight) == 0) return;
  const Producers::Appended& there = state_.producers().Find(batch->producer_id)->last();
  repeated_.OnFlightEnded(*flight, DuplicateOf(there));
}

/// The applied state will say what became of the batches under way. Calls that
/// still wait learn it through their proposals.
void BatchProposer::OnLeadershipLost() {
  in_flight_.Clear();
  for (const uint64_t flight : std::exchange(orphaned_flights_, {})) {
    repeated_.OnFlightEnded(
        flight, Error{ErrorCode::kTimeout,
                      "the leadership changed before the outcome was known; the records may "
                      "or may not have been appended"});
  }
  repeated_.OnLeadershipLost();
}

}  // namespace jangada::server
