// Transactions in a partition: the batches that wait for their coordinator's word, and what readers
// and operators learn. Participant has the rules.
#include <ranges>
#include <string>
#include <utility>

#include "server/partition/partition.h"

namespace jangada::server {

Participant::Options Partition::ParticipantOptionsOf(const PartitionOptions& options) {
  return {.group = options.replica.group,
          .calls = options.transaction_calls,
          .encode_begin = [](const BeginTransaction& begun) { return EncodeCommand(begun); },
          .encode_end = storage::EncodeMarker,
          .end_type = raft::EntryType::kRecords};
}

// ---- batches ----

bool Partition::MustAskCoordinator(const ValidBatch& batch) const {
  if (batch.transaction == nullptr) return false;
  return !participant_.IsOpen(*batch.transaction) ||
         held_.contains(batch.transaction->producer.producer_id);
}

/// Only that producer's batches wait, in their order.
bool Partition::Hold(const ValidBatch& batch) {
  if (waiting_bytes_ > 0 && waiting_bytes_ + batch.bytes.size() > options_.max_waiting_bytes) {
    return Refuse(batch, {ErrorCode::kThrottled,
                          "too many records wait for the coordinators of their transactions: these "
                          "were not written; try again later"});
  }
  batch.call->SetWaits(true);
  batch.call->ArmTimer();
  waiting_bytes_ += batch.bytes.size();
  std::vector<ValidBatch>& held = held_[batch.transaction->producer.producer_id];
  held.push_back(batch);
  if (held.size() > 1) return true;
  participant_.Join(*batch.transaction, [this, asked = batch.transaction](const Status& joined) {
    Release(*asked, joined);
  });
  return true;
}

/// They go before all that wait: those came later.
void Partition::Release(const TransactionClaim& asked, const Status& joined) {
  std::vector<ValidBatch> held = std::move(held_.extract(asked.producer.producer_id).mapped());
  const auto is_refused = [&](const ValidBatch& batch) {
    return !joined.ok() && *batch.transaction == asked;
  };
  for (const ValidBatch& batch : held | std::views::filter(is_refused)) {
    waiting_bytes_ -= batch.bytes.size();
    batch.call->Answer(joined.error());
  }
  std::erase_if(held, is_refused);
  for (ValidBatch& batch : held | std::views::reverse) waiting_.push_front(std::move(batch));
  if (joined.ok()) Resume();  // now: the beginning and the batches share one write
  if (!waiting_.empty()) ArmLookAgain();
}

Result<BatchVerdict> Partition::CheckInTransactions(const ValidBatch& batch,
                                                    BatchVerdict verdict) const {
  if (!batch.producer) return verdict;
  const auto name = [id = batch.producer->producer_id] { return "producer " + std::to_string(id); };
  if (batch.transaction == nullptr && participant_.HasOpen(batch.producer->producer_id)) {
    return Error{ErrorCode::kInvalidTransactionState,
                 name() + " has an open transaction here: end it before writing outside of one"};
  }
  // Each such transaction has an epoch of its own, and no producer is forgotten while it is open.
  if (batch.transaction != nullptr && batch.transaction->adds &&
      std::holds_alternative<BatchOfUnknownProducer>(verdict)) {
    return Error{ErrorCode::kOutOfOrderSequence,
                 name() + " sent sequence " + std::to_string(batch.producer->sequence) +
                     " but 0 comes next; an earlier batch was not appended"};
  }
  return verdict;
}

// ---- what can be seen ----

/// REQUIRES: this replica serves, and `end_offset` is at most the last stable offset.
void Partition::ReadAborted(int64_t offset, int64_t end_offset, AbortedDone done) {
  // Only the store knows which markers a pass has removed.
  if (replica_.IsReadyLeader() && recent_aborts_.Covers(offset) &&
      offset >= state_.compaction().points().delete_horizon) {
    return done(recent_aborts_.Read(offset, end_offset));
  }
  // The followers alone may have committed a marker: the store knows it once it is synced here.
  replica_.WhenSynced(replica_.applied(), [&store = context_.store, &shard = context_.executor,
                                           group = options_.replica.group, offset, end_offset,
                                           done = std::move(done)](const Status& synced) mutable {
    if (!synced.ok()) return done(synced.error());
    store.ReadAborted(group, offset, end_offset, shard, std::move(done));
  });
}

/// A follower answers too, with what it has applied: Kafka's tools ask a node about all its
/// replicas.
Result<std::vector<ProducerDescription>> Partition::DescribeProducers() const {
  std::vector<ProducerDescription> described;
  for (const auto& [producer_id, producer] : state_.producers().all()) {
    const OpenTransaction* open = state_.transactions().Find(producer_id);
    described.push_back({.producer = open != nullptr
                                         ? open->begun.producer
                                         : ProducerIdentity{producer_id, producer.epoch},
                         .last_sequence = producer.window.back().last_sequence,
                         .last_timestamp_ms = producer.window.back().timestamp_ms,
                         .transaction_first_offset = open != nullptr ? open->first_offset : -1});
  }
  return described;
}

}  // namespace jangada::server
