// Appender: decides which batches enter a partition's log, and in which order. It has a batch
// validated (BatchValidator), and judges it by its producer's sequence numbers and transaction. It
// then refuses the batch, has it wait (WaitingBatches), or has it proposed or compared with the log
// (BatchProposer). On the partition's shard.
#pragma once

#include <cstdint>

#include "server/partition/batch_proposer.h"
#include "server/partition/batch_validator.h"
#include "server/partition/mirror/fence.h"
#include "server/partition/participant.h"
#include "server/partition/partition_core.h"
#include "server/partition/producer_admission.h"
#include "server/partition/valid_batch.h"
#include "server/partition/waiting_batches.h"

namespace jangada::server {

class Appender {
 public:
  /// `fence` outlives the appender.
  Appender(const PartitionCore& core, MirrorFence* fence);
  Appender(const Appender&) = delete;
  Appender& operator=(const Appender&) = delete;

  /// See Partition::Append.
  void Append(ProduceRequest request, DueDates due_dates, ProduceCall::Done done);

  /// It appends the beginnings and the markers of transactions.
  Participant& participant() { return participant_; }
  const Participant& participant() const { return participant_; }

  /// An entry of any type was committed, which leaves room for batches that wait.
  void OnEntryApplied(const raft::Entry& entry) {
    if (entry.type == raft::EntryType::kMembership) admission_.OnMembersChanged();
    waiting_.ResumeSoon();
  }
  void OnProducersExpired() { admission_.OnProducersExpired(); }
  void OnBatchApplied(const raft::Entry& entry) { proposer_.OnBatchApplied(entry); }
  void OnLeaderReady();
  void OnLeadershipLost();

 private:
  /// Whether a read barrier has just shown that this replica leads.
  enum class Leadership : uint8_t { kAssumed, kConfirmed };

  void OnValidated(ProduceRequest request, std::shared_ptr<ProduceCall> call,
                   BatchValidator::Checked checked);
  void AppendOrWait(ValidBatch batch, Leadership leadership);
  AppendOutcome AppendValid(const ValidBatch& batch, Leadership leadership);
  AppendOutcome ConfirmLeadership(const ValidBatch& batch);
  AppendOutcome RefuseOtherEnd(const ValidBatch& batch, Leadership leadership);
  AppendOutcome Propose(const ValidBatch& batch);

  bool IsRepetition(const ValidBatch& batch, const Result<BatchVerdict>& verdict) const;
  AppendOutcome AnswerRepetition(const ValidBatch& batch, const BatchVerdict& verdict);
  AppendOutcome CompareWithLog(const ValidBatch& batch, Result<ProduceResult> answer_if_equal);

  bool MustAskCoordinator(const ValidBatch& batch) const;
  Result<BatchVerdict> CheckInTransactions(const ValidBatch& batch, BatchVerdict verdict) const;

  // Constant after construction.
  const PartitionCore& core_;
  const PartitionState& state_ = core_.state();
  Replica& replica_ = core_.replica();
  MirrorFence& fence_;

  Participant participant_;
  BatchProposer proposer_;
  WaitingBatches waiting_;
  ProducerAdmission admission_{core_};
  BatchValidator validator_;
};

}  // namespace jangada::server
