// How the transactions of a transactional producer end, and what it makes of errors.
#include <utility>

#include "base/log.h"
#include "tests/sim/transactional_producer.h"

namespace jangada::sim {
namespace {

using history::TransactionChecker;
using server::EndTransaction;
using server::ProducerIdentity;

/// An echo comes up to 2 to this power microseconds late.
constexpr uint64_t kEchoDoublings = 22;

}  // namespace

bool TransactionalProducer::LeavesDoubt(const Error& error) {
  return error.code == ErrorCode::kTimeout || error.code == ErrorCode::kShuttingDown;
}

bool TransactionalProducer::IsPassing(const Error& error) {
  switch (error.code) {
    case ErrorCode::kNotLeader:
    case ErrorCode::kUnavailable:
    case ErrorCode::kThrottled:
    case ErrorCode::kDiskFull:
    case ErrorCode::kUnknownTopic: return true;  // of a node whose metadata is old
    default: return LeavesDoubt(error);
  }
}

void TransactionalProducer::Unexpected(const Error& error) {
  context_.judge.Fail("transaction-codes", id() + " does everything right in transaction " +
                                               std::to_string(transaction_.number) +
                                               ", and was told " + ErrorCodeName(error.code) +
                                               ": " + error.message);
}

void TransactionalProducer::OnError(const Error& error, std::function<void()> again) {
  if (IsPassing(error)) return RetryLater(std::move(again));
  if (error.code == ErrorCode::kProducerFenced) return OnFenced(error);
  if (error.code != ErrorCode::kTransactionAborted) return Unexpected(error);
  OnAbortedByCluster();
  Abort(/*by_init=*/!options_.v2);
}

void TransactionalProducer::OnAbortedByCluster() {
  context_.reached.Count(Rare::kAbortedByCluster);
  NoteFate(/*committed=*/false);
  transaction_.commit_in_doubt = false;
  // No node's clock gains a tenth.
  const int64_t open_us = context_.world.now_us() - open_since_us_;
  if (options_.may_be_aborted || open_us >= context_.swarm.transactions.timeout_ms * 900) return;
  context_.judge.Fail("early-time-out", "transaction " + std::to_string(transaction_.number) +
                                            " of " + id() + " was aborted after " +
                                            std::to_string(open_us) + " us");
}

/// Whether another producer has the id shows when this one asks for a new epoch.
void TransactionalProducer::OnFenced(const Error& error) {
  if (!replaced_ && !options_.by_kafka) return Unexpected(error);
  if (!transaction_.commit_in_doubt) NoteFate(/*committed=*/false);
  Abort(/*by_init=*/true);
}

void TransactionalProducer::Commit() {
  transaction_.ending = true;
  watch_.Tell(&TransactionChecker::OnAsksToCommit, transaction_.number, options_.incarnation);
  options_.on_commit();
  const EndTransaction request{id(), identity_, /*commit=*/true, options_.v2};
  Send<ProducerIdentity>(Target::OfId(id()), request, [this](const Result<ProducerIdentity>& next) {
    if (!next.ok()) return OnCommitFailed(next.error());
    context_.reached.Count(options_.v2 ? Rare::kCommittedByV2 : Rare::kCommittedByOlderProtocol);
    if (transaction_.work.input) context_.reached.Count(Rare::kCommittedWithOffsets);
    open_since_us_ = -1;
    NoteFate(/*committed=*/true);
    Finish(*next, /*committed=*/true);
  });
}

void TransactionalProducer::OnCommitFailed(const Error& error) {
  if (LeavesDoubt(error)) {
    context_.reached.Count(Rare::kTransactionFateUnknown);
    transaction_.commit_in_doubt = true;
  }
  if (!IsPassing(error) || !transaction_.work.wavers) return OnError(error, [this] { Commit(); });
  transaction_.work.wavers = false;
  if (!transaction_.commit_in_doubt) NoteFate(/*committed=*/false);
  Abort(/*by_init=*/false);
}

/// `by_init`: nothing that is under way may fall into the next transaction, which only a new epoch
/// ensures.
void TransactionalProducer::Abort(bool by_init) {
  ++round_;
  transaction_.ending = true;
  const bool may_choose = !transaction_.commit_in_doubt;
  by_init || (may_choose && random_.Chance(1, 8)) ? Init() : AskToAbort();
}

void TransactionalProducer::AskToAbort() {
  const EndTransaction request{id(), identity_, /*commit=*/false, options_.v2};
  Send<ProducerIdentity>(Target::OfId(id()), request, [this](const Result<ProducerIdentity>& next) {
    if (next.ok()) {
      NoteFate(/*committed=*/false);
      return Finish(*next, /*committed=*/false);
    }
    const Error& error = next.error();
    if (IsPassing(error)) return RetryLater([this] { AskToAbort(); });
    if (error.code == ErrorCode::kProducerFenced) return OnFenced(error);
    if (error.code != ErrorCode::kInvalidTransactionState || !transaction_.commit_in_doubt) {
      return Unexpected(error);
    }
    NoteFate(/*committed=*/true);
    Commit();  // its answer has the next identity
  });
}

void TransactionalProducer::NoteFate(bool committed) {
  if (transaction_.number == 0) return;
  log::Debug("transaction {} of {} is told committed={}", transaction_.number, id(), committed);
  watch_.Tell(&TransactionChecker::OnToldFate, transaction_.number, committed);
}

void TransactionalProducer::Finish(const ProducerIdentity& next, bool committed) {
  ++round_;
  context_.world.Mix(static_cast<uint64_t>(transaction_.number) << 1 | (committed ? 1 : 0));
  if (identity_ != next) {
    identity_ = next;
    sequences_.clear();
    open_since_us_ = -1;
  }
  Echo();
  transaction_ = {};
  on_idle_(committed);
}

void TransactionalProducer::Echo() {
  for (std::function<void()>& echo : std::exchange(transaction_.echoes, {})) {
    context_.reached.Count(Rare::kLateTransactionRequest);
    const uint64_t most_us = uint64_t{1} << random_.Between(kEchoDoublings / 2, kEchoDoublings);
    context_.world.After(static_cast<int64_t>(random_.Below(most_us)), std::move(echo));
  }
}

}  // namespace jangada::sim
