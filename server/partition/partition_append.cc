// Records are appended: a batch is validated, recognised if it is a duplicate, and proposed.
#include <limits>
#include <utility>

#include "server/partition/partition.h"
#include "server/partition/refusing_topics.h"
#include "server/partition/timestamp_limits.h"
#include "storage/record_batch/record_batch.h"

namespace jangada::server {
namespace {

Error Keyless(int32_t place) {
  return {ErrorCode::kInvalidArgument,
          "record " + std::to_string(place) +
              " of the batch has no key, and the topic is compacted: nothing was written; give "
              "each record a key"};
}

}  // namespace

Error Partition::Overtaken() {
  return {ErrorCode::kUnavailable,
          "a batch before this one was refused: nothing was written; send both again, in order"};
}

void Partition::Append(ProduceRequest request, ProduceDone done) {
  // About to lead, it has them wait: those that come later must not be taken before them.
  const Status ready = replica_.CheckReadyLeader();
  if (!ready.ok() && !IsPassing(ready.error())) return done(ready.error());
  storage::StampCheck stamps = StampsToCheck(config_, context_.DateMs());
  stamps.needs_keys = config_.compacts;
  const auto header = storage::ValidateBatch(
      request.batch.view(), {.max_batch_bytes = static_cast<size_t>(config_.max_message_bytes)},
      /*decompress=*/true, &stamps);
  if (!header.ok()) {
    refusing_topics::OnRefused(where_.topic, header.error().code, context_.DateMs());
    return done(header.error());
  }
  // Retention and searches by time go by the header, and some clients leave this field at -1.
  if (header->max_timestamp_ms != stamps.greatest_ms) {
    request.batch =
        Bytes(storage::WithMaxTimestamp(std::string(request.batch.view()), stamps.greatest_ms));
  }
  ValidBatch valid{.bytes = std::move(request.batch),
                   .record_count = header->record_count,
                   .abandoned = std::move(request.abandoned)};
  if (header->producer_id != storage::kNoProducerId) {
    valid.producer = ProducerBatch{header->producer_id, header->producer_epoch,
                                   header->base_sequence, header->record_count};
  }
  if (header->transactional()) {
    if (!request.transaction) {
      return done(Error{ErrorCode::kInvalidArgument,
                        "the batch belongs to a transaction: send its transactional id with it"});
    }
    valid.transaction = std::make_shared<const TransactionClaim>(
        TransactionClaim{.transactional_id = std::move(request.transaction->transactional_id),
                         .producer = {header->producer_id, header->producer_epoch},
                         .adds = request.transaction->adds});
  }
  valid.call =
      std::make_shared<ProduceCall>(context_.executor, request.timeout_us, std::move(done));
  const bool mistimed = !stamps.found.empty();
  if (ready.ok() && valid.producer && (mistimed || !stamps.keyless.empty() || !waiting_.empty())) {
    const auto verdict = in_flight_.Check(state_.producers(), *valid.producer);
    if (verdict.ok() && AnswerKnown(valid, *verdict)) return;
  }
  if (!stamps.keyless.empty()) {
    if (request.keyless != nullptr) *request.keyless = stamps.keyless;
    refusing_topics::OnRefused(where_.topic, ErrorCode::kInvalidArgument, context_.DateMs());
    return valid.call->Answer(Keyless(stamps.keyless.front()));
  }
  if (mistimed) {
    if (request.mistimed != nullptr) *request.mistimed = PlacesOf(stamps);
    const Error refusal = Mistimed(config_, stamps);
    refusing_topics::OnRefused(where_.topic, refusal.code, context_.DateMs());
    return valid.call->Answer(refusal);
  }
  refusing_topics::OnAccepted(where_.topic);
  const bool must_wait = !ready.ok() || !waiting_.empty();
  if (must_wait || !AppendValid(valid, /*confirmed=*/false)) Wait(std::move(valid));
}

/// A leader that was replaced without knowing it yet would refuse what its successor has long been
/// waiting for, and a producer takes such a refusal for final. So it is given only once it is
/// `confirmed` that this replica leads, and has applied everything that went before. False: the
/// batch must wait.
bool Partition::AppendValid(const ValidBatch& batch, bool confirmed) {
  Result<BatchVerdict> verdict = BatchVerdict(BatchIsNew());
  if (batch.producer) verdict = in_flight_.Check(state_.producers(), *batch.producer);
  if (verdict.ok() && AnswerKnown(batch, *verdict)) return true;
  // After the duplicates: those need no room, and nothing has to come before them.
  if (batch.abandoned != nullptr && batch.abandoned->cancelled()) {
    return Refuse(batch, Overtaken());
  }
  // Before what is missing of its producer: those batches were refused for this, too.
  if (!context_.store.usage().accepts_produce) {
    return Refuse(batch, {ErrorCode::kDiskFull,
                          "this node's disk has less free space than storage.min_free_bytes; free "
                          "some, or lower the topic's retention"});
  }
  if (MustAskCoordinator(batch)) return Hold(batch);
  if (verdict.ok()) verdict = CheckInTransactions(batch, *verdict);
  const bool strange = verdict.ok() && std::holds_alternative<BatchOfUnknownProducer>(*verdict);
  if ((strange || !verdict.ok()) && !confirmed) return Confirm(batch);
  if (!verdict.ok()) {
    const ErrorCode code = verdict.error().code;
    const bool repeats =
        (code == ErrorCode::kDuplicateSequence || code == ErrorCode::kOutOfOrderSequence) &&
        in_flight_.RepeatsSequence(state_.producers(), *batch.producer);
    return repeats ? CompareWithLog(batch, verdict.error()) : Refuse(batch, verdict.error());
  }
  if (strange) {
    const bool explained = options_.recreated || state_.producers().MayHaveForgotten();
    const Status first =
        unknown_producers_.Admit(*batch.producer, context_.executor.NowUs(), explained);
    if (!first.ok()) return Refuse(batch, first.error());
  }
  return ProposeBatch(batch);
}

/// False: no batch in the log or in flight has its sequence numbers, or its coordinator must first
/// say whether its transaction is ongoing.
bool Partition::AnswerKnown(const ValidBatch& batch, const BatchVerdict& verdict) {
  if (std::holds_alternative<BatchIsNew>(verdict)) return false;
  if (batch.transaction != nullptr && !participant_.IsOpen(*batch.transaction)) return false;
  if (const auto* in_log = std::get_if<BatchIsInLog>(&verdict)) {
    const bool stamped = config_.timestamp_type == TimestampType::kLogAppendTime;
    return CompareWithLog(
        batch, ProduceResult{.base_offset = in_log->where.base_offset,
                             .log_append_time_ms = stamped ? in_log->where.timestamp_ms : -1,
                             .log_start_offset = state_.log_start_offset(),
                             .duplicate = true});
  }
  const auto* under_way = std::get_if<BatchIsInFlight>(&verdict);
  return under_way != nullptr && CompareWithLog(batch, ProduceResult());  // the flight fills it in
}

/// REQUIRES: the batch repeats a sequence number, and its transaction, if it has one, is open.
bool Partition::CompareWithLog(const ValidBatch& batch, Result<ProduceResult> answer_if_equal) {
  RepeatedBatch repeated{.bytes = batch.bytes,
                         .producer = *batch.producer,
                         .call = batch.call,
                         .answer_if_equal = std::move(answer_if_equal)};
  if (batch.transaction != nullptr) {
    const int64_t first = participant_.FindOpen(batch.producer->producer_id)->first_offset;
    repeated.transaction_first_offset = first >= 0 ? first : std::numeric_limits<int64_t>::max();
  }
  repeated_.Add(std::move(repeated), in_flight_.LastFlightOf(*batch.producer));
  return true;
}

bool Partition::Refuse(const ValidBatch& batch, const Error& error) {
  batch.call->Answer(error);
  return true;
}

bool Partition::Confirm(const ValidBatch& batch) {
  batch.call->ArmTimer();
  replica_.ReadBarrier([this, alive = std::weak_ptr<bool>(life_), batch](const Status& leads) {
    if (!leads.ok()) return batch.call->Answer(leads.error());
    if (alive.expired()) return batch.call->Answer(Gone());
    if (!AppendValid(batch, /*confirmed=*/true)) Wait(batch);
  });
  return true;
}

bool Partition::ProposeBatch(const ValidBatch& batch) {
  Bytes payload = batch.bytes;
  int64_t append_time_ms = -1;
  if (config_.timestamp_type == TimestampType::kLogAppendTime) {
    append_time_ms = context_.DateMs();
    Result<std::string> stamped = storage::WithAppendTime(payload.view(), append_time_ms);
    if (!stamped.ok()) return Refuse(batch, stamped.error());
    payload = Bytes(std::move(*stamped));
  }
  const uint32_t crc = storage::CrcOfValidBatch(payload.view());
  const uint64_t flight = ++last_flight_;
  if (batch.producer) in_flight_.OnProposed(*batch.producer, flight);
  const int64_t base_offset = replica_.next_offset();
  proposing_ = flight;
  refusal_.reset();
  replica_.Append(raft::EntryType::kRecords, std::move(payload), batch.record_count,
                  IfAlive([this, flight, repeatable = batch.producer.has_value(), append_time_ms,
                           call = batch.call](const Result<Proposed>& proposed) {
                    if (proposed.ok()) {
                      return Acknowledge(
                          flight, repeatable,
                          ProduceResult{.base_offset = proposed->base_offset,
                                        .log_append_time_ms = append_time_ms,
                                        .log_start_offset = state_.log_start_offset(),
                                        .duplicate = false},
                          *call);
                    }
                    if (proposing_ == flight) {
                      refusal_ = proposed.error();
                    } else {
                      Acknowledge(flight, repeatable, proposed.error(), *call);
                    }
                  }),
                  batch.call->deadline_us(), crc);
  proposing_ = 0;
  if (!refusal_ && batch.transaction != nullptr) {
    participant_.OnProposed(batch.transaction->producer.producer_id, base_offset,
                            base_offset + batch.record_count);
  }
  if (!refusal_) return true;
  if (batch.producer) in_flight_.OnRefused(*batch.producer);
  return !IsPassing(*refusal_) && Refuse(batch, *refusal_);
}

}  // namespace jangada::server
