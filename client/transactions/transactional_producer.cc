#include "jangada/transactional_producer.h"

#include <limits>
#include <mutex>
#include <utility>

#include "client/producer/producer_impl.h"
#include "client/routing/ask.h"
#include "client/transactions/open_transaction.h"
#include "client/transactions/transaction_checks.h"
#include "jangada/client.h"

namespace jangada::client {
namespace {

Status CheckOptions(const TransactionOptions& options) {
  TRY(CheckTransactionalId(options.transactional_id));
  const int64_t timeout_ms = options.transaction_timeout_ms;
  if (timeout_ms < 1 || timeout_ms > std::numeric_limits<int32_t>::max()) {
    return Error{ErrorCode::kInvalidArgument,
                 "transaction_timeout_ms is " + std::to_string(timeout_ms) +
                     "; it must be from 1 to the nodes' transactions.max_timeout_ms"};
  }
  if (!options.producer.idempotent) {
    return Error{ErrorCode::kInvalidArgument,
                 "transactions need numbered batches; leave idempotent true"};
  }
  return Check(options.producer);
}

Result<ProducerIdentity> Init(Core& core, const TransactionOptions& options, int64_t timeout_ms) {
  const auto identity = AskWith<ProducerIdentity>(
      core, CallKind::kSlow, timeout_ms,
      [&](const CallTarget& target) { return core.transactions->Init(target, options); });
  if (!identity.ok()) return identity.error();
  return identity.value();
}

Error Undecided(const std::string& why) {
  return {ErrorCode::kTimeout, "the transaction is not decided yet: " + why};
}

Error MayBeCommitted(ErrorCode code, const Error& error) {
  return {code,
          "the transaction may have been committed, for an answer was lost: " + error.message};
}

}  // namespace

class TransactionalProducer::Impl {
 public:
  Impl(Core& core, TransactionOptions options, const ProducerIdentity& identity)
      : core_(core),
        options_(std::move(options)),
        producer_(
            std::make_shared<Producer::Impl>(core, options_.producer, options_.transactional_id),
            core),
        records_(*producer_.impl_) {
    BeginNext(identity);
  }

  const ForkGuard& fork_guard() const { return core_.fork_guard; }

  void Close() {
    if (transaction_.has_begun() && !end_was_requested_) {
      core_.Warn("the open transaction of '" + options_.transactional_id +
                 "' is aborted with all its records, because its producer ends; call Commit first");
    }
    // Readers would wait for the transaction until its time-out.
    if (transaction_.has_begun()) (void)Abort(core_.options.try_timeout_ms);
    transaction_.Close({ErrorCode::kShuttingDown, "the producer is closed"});
    producer_.Close(0);
  }

  void Send(const std::string& topic, Record record, Callback<Result<Delivery>> done,
            std::optional<int32_t> partition) {
    if (fork_guard().inherited()) return producer_.Send(topic, {}, std::move(done));  // it refuses
    if (const Status admitted = transaction_.AdmitRecord(); !admitted.ok()) {
      return records_.Refuse(records_.MakePending(topic, {}, std::move(done), partition),
                             admitted.error());
    }
    auto settle = [this, done = std::move(done)](const Result<Delivery>& delivery) mutable {
      if (!delivery.ok()) Fail(delivery.error());
      if (done) done(delivery);  // what it sends belongs to this transaction
      transaction_.SettleRecord();
    };
    producer_.Send(topic, std::move(record), std::move(settle), partition);
  }

  void AddOffsets(const GroupMembership& group, const std::vector<GroupOffset>& offsets) {
    if (!fork_guard().inherited()) transaction_.AddOffsets(group, offsets);
  }

  Status Commit(int64_t timeout_ms) {
    using Kind = OpenTransaction::CommitStep::Kind;
    TRY(fork_guard().Check());
    const TimeLeft left(core_, timeout_ms);
    const std::lock_guard lock(ending_);
    end_was_requested_ = true;
    for (;;) {
      TRY_ASSIGN(const OpenTransaction::CommitStep step, transaction_.NextCommitStep());
      switch (step.kind) {
        case Kind::kSendOffsets: TRY(SendOffsets(step, left)); break;
        case Kind::kAwaitRecords: TRY(AwaitRecords(left)); break;
        case Kind::kSendDecision: return SendCommit(left);
      }
    }
  }

  Status Abort(int64_t timeout_ms) {
    TRY(fork_guard().Check());
    const TimeLeft left(core_, timeout_ms);
    const std::lock_guard lock(ending_);
    end_was_requested_ = true;
    TRY(transaction_.BeginAbort());
    // Batches on their way need not be awaited: their epoch ends with the transaction.
    records_.GiveUpTransaction({ErrorCode::kTransactionAborted, "the transaction was aborted"});
    TRY(AwaitRecords(left));
    const Reply<ProducerIdentity> ended = End(/*commit=*/false, left);
    Result<ProducerIdentity> next = ended.ok() ? Result(ended.value()) : ended.error();
    if (!next.ok() && next.error().code == ErrorCode::kUnknownProducer) {
      next = Init(core_, options_, left.ms());
    }
    if (next.ok()) {
      BeginNext(*next);
      return {};
    }
    if (next.error().code == ErrorCode::kProducerFenced) transaction_.Close(next.error());
    if (!ended.failure().retriable) return next.error();
    return Error{ErrorCode::kTimeout,
                 "the transaction will not be committed, but its abort is not acknowledged yet: " +
                     next.error().message};
  }

 private:
  void BeginNext(const ProducerIdentity& identity) {
    identity_ = identity;
    commit_in_doubt_ = false;
    end_was_requested_ = false;
    records_.BeginTransaction(identity);
    transaction_.BeginNext();
  }

  /// The transaction cannot commit, so its other records are not worth waiting for.
  void Fail(const Error& why) {
    if (transaction_.Fail(why)) {
      records_.GiveUpTransaction(
          {ErrorCode::kTransactionAborted, "the transaction can only be aborted: " + why.message});
    }
    if (why.code == ErrorCode::kProducerFenced) transaction_.Close(why);
  }

  Status AwaitRecords(const TimeLeft& left) {
    while (transaction_.has_unsettled_records()) {
      producer_.Flush(left.ms());
      if (left.over() && transaction_.has_unsettled_records()) {
        return Undecided("some of its records wait for their acknowledgement");
      }
    }
    return {};
  }

  /// A refusal fails the transaction, which the next step reports.
  Status SendOffsets(const OpenTransaction::CommitStep& step, const TimeLeft& left) {
    producer_.Flush(0);  // the records travel meanwhile
    const TransactionIdentity transaction{options_.transactional_id, identity_};
    for (const OffsetsOfGroup& offsets : step.offsets) {
      bool stray = false;  // a try may yet arrive, even if a later one succeeds
      const auto sent =
          AskWith<Nothing>(core_, CallKind::kQuick, left.ms(), [&](const CallTarget& target) {
            Reply<Nothing> reply = core_.transactions->CommitOffsets(target, transaction, offsets);
            stray = stray || (!reply.ok() && reply.failure().fate_unknown);
            return reply;
          });
      const bool all = sent.ok() && &offsets == &step.offsets.back();
      transaction_.OffsetsWereSent(step.offsets_version, all, stray);
      if (sent.ok()) continue;
      if (sent.failure().retriable) return Undecided(sent.error().message);
      Fail(sent.error());
      break;
    }
    return {};
  }

  Reply<ProducerIdentity> End(bool commit, const TimeLeft& left) {
    const TransactionIdentity transaction{options_.transactional_id, identity_};
    return AskWith<ProducerIdentity>(core_, CallKind::kQuick, left.ms(),
                                     [&](const CallTarget& target) {
                                       return core_.transactions->End(target, transaction, commit);
                                     });
  }

  Status SendCommit(const TimeLeft& left) {
    const Reply<ProducerIdentity> ended = End(/*commit=*/true, left);
    if (ended.ok()) {
      BeginNext(ended.value());
      return {};
    }
    const Error& error = ended.error();
    commit_in_doubt_ = commit_in_doubt_ || ended.failure().fate_unknown;
    // A repeated End gets the first answer again, so these two hold for every try.
    const bool aborted = error.code == ErrorCode::kTransactionAborted ||
                         error.code == ErrorCode::kInvalidTransactionState;
    if (aborted || (!commit_in_doubt_ && !ended.failure().retriable)) {
      const bool fenced = error.code == ErrorCode::kProducerFenced;
      const Error refusal{error.code, (fenced ? "nothing was committed: " : "") + error.message};
      Fail(refusal);
      return refusal;
    }
    if (!commit_in_doubt_) {
      transaction_.Reopen();
      return Undecided(error.message);
    }
    if (error.code == ErrorCode::kProducerFenced || error.code == ErrorCode::kUnknownProducer) {
      const Error unknowable = MayBeCommitted(ErrorCode::kProducerFenced, error);
      transaction_.Close(unknowable);
      return unknowable;
    }
    return MayBeCommitted(ended.failure().retriable ? ErrorCode::kTimeout : error.code, error);
  }

  Core& core_;
  const TransactionOptions options_;
  OpenTransaction transaction_;

  // Under ending_, which Commit and Abort hold throughout.
  std::mutex ending_;
  ProducerIdentity identity_;
  bool commit_in_doubt_ = false;    // an End that commits has an unknown fate
  bool end_was_requested_ = false;  // Commit or Abort was called for this transaction

  Producer producer_;  // ends first, since its callbacks use the fields above
  Producer::Impl& records_;
};

Result<std::unique_ptr<TransactionalProducer>> TransactionalProducer::Make(
    Client& client, TransactionOptions options, int64_t timeout_ms) {
  TRY(CheckOptions(options));
  options.producer.stop_at_failure = true;
  TRY_ASSIGN(const ProducerIdentity identity, Init(client.core(), options, timeout_ms));
  auto impl = std::make_unique<Impl>(client.core(), std::move(options), identity);
  return std::unique_ptr<TransactionalProducer>(new TransactionalProducer(std::move(impl)));
}

TransactionalProducer::TransactionalProducer(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}

TransactionalProducer::~TransactionalProducer() {
  if (impl_->fork_guard().inherited()) {
    Leak(std::move(impl_));
  } else {
    impl_->Close();
  }
}

void TransactionalProducer::Send(const std::string& topic, Record record,
                                 Callback<Result<Delivery>> done,
                                 std::optional<int32_t> partition) {
  impl_->Send(topic, std::move(record), std::move(done), partition);
}

void TransactionalProducer::AddOffsets(const GroupMembership& group,
                                       const std::vector<GroupOffset>& offsets) {
  impl_->AddOffsets(group, offsets);
}

Status TransactionalProducer::Commit(int64_t timeout_ms) { return impl_->Commit(timeout_ms); }

Status TransactionalProducer::Abort(int64_t timeout_ms) { return impl_->Abort(timeout_ms); }

}  // namespace jangada::client
