#include "server/partition/appender.h"

#include <functional>
#include <limits>
#include <memory>
#include <string>
#include <utility>
#include <variant>

#include "server/cluster/mirror_steps.h"
#include "server/partition/lost_markers.h"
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

/// How many records have the fault that RefusalOfRecords names.
int32_t RefusedRecords(const BatchValidator::Checked& checked) {
  if (checked.stamps.refused > 0 || !checked.due_dates) return checked.stamps.refused;
  return checked.due_dates->refused();
}

/// Also names the records in `request`. REQUIRES: RefusedRecords(checked) > 0.
Error RefusalOfRecords(const BatchValidator::Checked& checked, const TopicConfig& config,
                       const ProduceRequest& request) {
  const storage::StampCheck& stamps = checked.stamps;
  if (stamps.refused == 0 && checked.due_dates) {
    if (request.due_too_late != nullptr) *request.due_too_late = checked.due_dates->places();
    return checked.due_dates->Refusal();
  }
  if (!stamps.keyless.empty()) {
    if (request.keyless != nullptr) *request.keyless = stamps.keyless;
    return Keyless(stamps.keyless.front());
  }
  if (request.mistimed != nullptr) *request.mistimed = PlacesOf(stamps);
  return Mistimed(config, stamps);
}

AppendOutcome WaitOrRefuse(const ValidBatch& batch, const Error& refusal) {
  return IsTransientRefusal(refusal) ? AppendOutcome::kMustWait : RefuseBatch(batch, refusal);
}

Participant::Options ParticipantOptionsOf(const PartitionCore& core) {
  return {.group = core.group(),
          .calls = core.options().transaction_calls,
          .encode_begin = [](const BeginTransaction& begun) { return EncodeCommand(begun); },
          .encode_end = storage::EncodeMarker,
          .end_type = raft::EntryType::kRecords,
          .find_lost_commit = std::bind_front(FindLostCommit, std::cref(core)),
          .is_mirror = [&core] { return core.is_mirror(); },
          .max_timeout_ms = core.options().max_transaction_timeout_ms};
}

}  // namespace

Appender::Appender(const PartitionCore& core, MirrorFence* fence)
    : core_(core),
      fence_(*fence),
      participant_(ParticipantOptionsOf(core), core.context(), &core.replica()),
      proposer_(core),
      waiting_(
          core, participant_,
          [this](const ValidBatch& batch) { return AppendValid(batch, Leadership::kAssumed); }),
      validator_(core, std::bind_front(&Appender::OnValidated, this)) {}

void Appender::OnLeaderReady() {
  participant_.OnLeaderReady(state_.transactions());
  admission_.OnLeaderReady();
  waiting_.ResumeSoon();
}

void Appender::OnLeadershipLost() {
  proposer_.OnLeadershipLost();
  participant_.OnLeadershipLost();  // releases the held batches
  waiting_.RefuseAll();
}

// ---- from a request to its proposal ----

void Appender::Append(ProduceRequest request, DueDates due_dates, ProduceCall::Done done) {
  // About to lead, it has them wait: those that come later must not be taken before them.
  const Status ready = replica_.CheckReadyLeader();
  if (!ready.ok() && !IsTransientRefusal(ready.error())) return done(ready.error());
  auto call = std::make_shared<ProduceCall>(core_.executor(), request.timeout_us, std::move(done));
  validator_.Validate(std::move(request), due_dates, std::move(call));
}

void Appender::OnValidated(ProduceRequest request, std::shared_ptr<ProduceCall> call,
                           BatchValidator::Checked checked) {
  const Status ready = replica_.CheckReadyLeader();  // the workers may have taken a while
  if (!ready.ok() && !IsTransientRefusal(ready.error())) return call->Answer(ready.error());
  const Result<storage::BatchHeader>& header = checked.header;
  if (!header.ok()) {
    refusing_topics::OnRefused(core_.where().topic, header.error().code, core_.context().DateMs());
    return call->Answer(header.error());
  }
  ValidBatch valid{.bytes = std::move(checked.bytes),
                   .record_count = header->record_count,
                   .abandoned = std::move(request.abandoned),
                   .expected_offset = request.expected_offset};
  if (header->producer_id != storage::kNoProducerId) {
    valid.producer = ProducerBatch{header->producer_id, header->producer_epoch,
                                   header->base_sequence, header->record_count};
  }
  if (header->transactional()) {
    if (!request.transaction) {
      return call->Answer(
          Error{ErrorCode::kInvalidArgument,
                "the batch belongs to a transaction: send its transactional id with it"});
    }
    valid.transaction = std::make_shared<const TransactionClaim>(
        TransactionClaim{.transactional_id = std::move(request.transaction->transactional_id),
                         .producer = {header->producer_id, header->producer_epoch},
                         .adds = request.transaction->adds});
  }
  valid.call = std::move(call);
  const int32_t refused = RefusedRecords(checked);
  if (ready.ok() && valid.producer && (refused > 0 || !waiting_.empty())) {
    const auto verdict = proposer_.Check(*valid.producer);
    if (IsRepetition(valid, verdict)) {
      AnswerRepetition(valid, *verdict);
      return;
    }
  }
  if (refused > 0) {
    Error refusal = RefusalOfRecords(checked, core_.config(), request);
    if (refused == valid.record_count) refusal.reason = ErrorReason::kEveryRecordRefused;
    refusing_topics::OnRefused(core_.where().topic, refusal.code, core_.context().DateMs());
    return valid.call->Answer(refusal);
  }
  refusing_topics::OnAccepted(core_.where().topic);
  if (!ready.ok() || !waiting_.empty()) return waiting_.Add(std::move(valid));
  AppendOrWait(std::move(valid), Leadership::kAssumed);
}

void Appender::AppendOrWait(ValidBatch batch, Leadership leadership) {
  if (AppendValid(batch, leadership) == AppendOutcome::kMustWait) waiting_.Add(std::move(batch));
}

/// A leader that was replaced without knowing it yet would refuse what its successor has long been
/// waiting for, and a producer takes such a refusal for final. So it is given only once it is
/// confirmed that this replica leads, and has applied everything that went before.
AppendOutcome Appender::AppendValid(const ValidBatch& batch, Leadership leadership) {
  Result<BatchVerdict> verdict = BatchVerdict(BatchIsNew());
  if (batch.producer) verdict = proposer_.Check(*batch.producer);
  if (IsRepetition(batch, verdict)) return AnswerRepetition(batch, *verdict);
  // After the duplicates: those need no room, and nothing has to come before them.
  if (batch.IsAbandoned()) return RefuseBatch(batch, BatchOvertaken());
  const Result<bool> is_mirror = fence_.IsMirror();
  if (!is_mirror.ok()) return WaitOrRefuse(batch, is_mirror.error());
  if (*is_mirror) {
    if (leadership == Leadership::kAssumed) return ConfirmLeadership(batch);
    return RefuseBatch(batch, MirrorRefuses(core_.where().topic));
  }
  // Before what is missing of its producer: those batches were refused for this, too.
  if (!core_.context().store.usage().accepts_produce) {
    return RefuseBatch(batch,
                       {ErrorCode::kDiskFull,
                        "this node's disk has less free space than storage.min_free_bytes; free "
                        "some, or lower the topic's retention"});
  }
  if (batch.producer && verdict.ok()) {
    const Status room = admission_.CheckRoom(*batch.producer, *verdict);
    if (!room.ok()) return RefuseBatch(batch, room.error());
  }
  if (MustAskCoordinator(batch)) return waiting_.Hold(batch);
  if (verdict.ok()) verdict = CheckInTransactions(batch, *verdict);
  const bool strange = verdict.ok() && std::holds_alternative<BatchOfUnknownProducer>(*verdict);
  if ((strange || !verdict.ok()) && leadership == Leadership::kAssumed) {
    return ConfirmLeadership(batch);
  }
  if (!verdict.ok()) {
    const ErrorCode code = verdict.error().code;
    const bool repeats =
        (code == ErrorCode::kDuplicateSequence || code == ErrorCode::kOutOfOrderSequence) &&
        proposer_.RepeatsSequence(*batch.producer);
    return repeats ? CompareWithLog(batch, verdict.error()) : RefuseBatch(batch, verdict.error());
  }
  if (batch.expected_offset.value_or(replica_.next_offset()) != replica_.next_offset()) {
    return RefuseOtherEnd(batch, leadership);
  }
  if (strange) {
    const Status first = admission_.AdmitUnknown(*batch.producer);
    if (!first.ok()) return RefuseBatch(batch, first.error());
  }
  return Propose(batch);
}

AppendOutcome Appender::ConfirmLeadership(const ValidBatch& batch) {
  batch.call->ArmTimer();
  replica_.ReadBarrier([this, lifetime = core_.lifetime().watch(), batch](const Status& leads) {
    if (!leads.ok()) return batch.call->Answer(leads.error());
    if (lifetime.has_ended()) return batch.call->Answer(PartitionClosed());
    AppendOrWait(batch, Leadership::kConfirmed);
  });
  return AppendOutcome::kUnderWay;
}

/// While the entry at the expected offset is not committed it may yet be lost. Then nobody would
/// have won that offset, so the batch waits for the outcome.
AppendOutcome Appender::RefuseOtherEnd(const ValidBatch& batch, Leadership leadership) {
  const int64_t end = replica_.next_offset();
  if (batch.expected_offset >= state_.high_watermark() && batch.expected_offset < end) {
    return AppendOutcome::kMustWait;
  }
  if (leadership == Leadership::kAssumed) return ConfirmLeadership(batch);
  batch.call->Answer(ProduceResult{.other_end = end});
  return AppendOutcome::kAnswered;
}

AppendOutcome Appender::Propose(const ValidBatch& batch) {
  const Result<int64_t> base_offset = proposer_.Propose(batch);
  if (!base_offset.ok()) return WaitOrRefuse(batch, base_offset.error());
  if (batch.producer) admission_.OnProposed(*batch.producer);
  if (batch.transaction != nullptr) {
    participant_.OnProposed(batch.transaction->producer.producer_id, *base_offset,
                            *base_offset + batch.record_count);
  }
  return AppendOutcome::kUnderWay;
}

// ---- repeated sequence numbers ----

/// Whether a batch in the log or in flight has the same sequence numbers. That counts only once the
/// coordinator has said that the batch's transaction is ongoing.
bool Appender::IsRepetition(const ValidBatch& batch, const Result<BatchVerdict>& verdict) const {
  if (!verdict.ok()) return false;
  const bool has_original = std::holds_alternative<BatchIsInLog>(*verdict) ||
                            std::holds_alternative<BatchIsInFlight>(*verdict);
  return has_original && (batch.transaction == nullptr || participant_.IsOpen(*batch.transaction));
}

/// REQUIRES: IsRepetition(batch, verdict).
AppendOutcome Appender::AnswerRepetition(const ValidBatch& batch, const BatchVerdict& verdict) {
  const auto* in_log = std::get_if<BatchIsInLog>(&verdict);
  if (in_log != nullptr) return CompareWithLog(batch, proposer_.DuplicateOf(in_log->where));
  return CompareWithLog(batch, ProduceResult());  // the flight fills it in
}

/// REQUIRES: the batch repeats a sequence number, and its transaction, if it has one, is open.
AppendOutcome Appender::CompareWithLog(const ValidBatch& batch,
                                       Result<ProduceResult> answer_if_equal) {
  RepeatedBatch repeated{.bytes = batch.bytes,
                         .producer = *batch.producer,
                         .call = batch.call,
                         .answer_if_equal = std::move(answer_if_equal)};
  if (batch.transaction != nullptr) {
    const int64_t first = participant_.FindOpen(batch.producer->producer_id)->first_offset;
    repeated.transaction_first_offset = first >= 0 ? first : std::numeric_limits<int64_t>::max();
  }
  proposer_.AddRepetition(std::move(repeated));
  return AppendOutcome::kUnderWay;
}

// ---- transactions ----

bool Appender::MustAskCoordinator(const ValidBatch& batch) const {
  if (batch.transaction == nullptr) return false;
  return !participant_.IsOpen(*batch.transaction) ||
         waiting_.Holds(batch.transaction->producer.producer_id);
}

Result<BatchVerdict> Appender::CheckInTransactions(const ValidBatch& batch,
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

}  // namespace jangada::server
