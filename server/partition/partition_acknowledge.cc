// Producers are acknowledged: once a batch is committed and applied, or its proposal has failed,
// its call is answered, and the batches that repeated its sequence numbers meanwhile go on.
#include <utility>

#include "server/partition/partition.h"

namespace jangada::server {

void Partition::Acknowledge(uint64_t flight, bool repeatable, const Result<ProduceResult>& result,
                            ProduceCall& call) {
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
void Partition::OnBatchApplied(const raft::Entry& entry) {
  const std::optional<ProducerBatch> batch = PartitionState::ProducerOf(entry);
  if (!batch) return;
  const std::optional<uint64_t> flight = in_flight_.OnApplied(*batch);
  if (!flight || orphaned_flights_.erase(*flight) == 0) return;
  const Producers::Appended& there = state_.producers().Find(batch->producer_id)->window.back();
  const bool stamped = config_.timestamp_type == TimestampType::kLogAppendTime;
  repeated_.OnFlightEnded(*flight,
                          ProduceResult{.base_offset = entry.base_offset,
                                        .log_append_time_ms = stamped ? there.timestamp_ms : -1,
                                        .log_start_offset = state_.log_start_offset(),
                                        .duplicate = true});
}

/// Leadership was lost: the applied state will say what became of the batches under way. Calls that
/// still wait learn it through their proposals.
void Partition::ForgetFlights() {
  in_flight_.Clear();
  for (const uint64_t flight : std::exchange(orphaned_flights_, {})) {
    repeated_.OnFlightEnded(
        flight, Error{ErrorCode::kTimeout,
                      "the leadership changed before the outcome was known; the records may "
                      "or may not have been appended"});
  }
}

}  // namespace jangada::server
