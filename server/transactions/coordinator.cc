#include "server/transactions/coordinator.h"

#include <algorithm>

#include "base/log.h"
#include "base/printable.h"
#include "server/cluster/backup_state.h"
#include "server/partition/transaction_troubles.h"
#include "server/transactions/transactional_id.h"

namespace jangada::server::transactions {
namespace {

Error Moved() {
  return {ErrorCode::kTimeout,
          "the coordinator changed before the call was answered; the same again changes no more"};
}

/// Whether the request commits a transaction that has not begun, and may not.
bool CommitsNothing(const EndTransaction& request, const KeptId* kept) {
  return request.commit && request.raises_epoch && !request.may_be_empty && kept != nullptr &&
         kept->producer == request.producer && !kept->ongoing;
}

std::optional<ProducerIdentity> HolderOf(const KeptId* kept) {
  return kept == nullptr ? std::nullopt : std::optional(kept->producer);
}

}  // namespace

// ---- the state machine ----

class Coordinator::Machine final : public StateMachine {
 public:
  explicit Machine(Coordinator& coordinator) : coordinator_(coordinator) {}

  void Apply(const raft::Entry& entry) override { coordinator_.Apply(entry); }
  Bytes EncodeState() const override { return coordinator_.table_.Encode(); }
  bool AppliedEverything() const override { return !coordinator_.stuck_; }
  Status RestoreState(std::string_view state, int64_t, int64_t) override {
    TRY(coordinator_.table_.Restore(state));
    coordinator_.open_since_us_.clear();
    for (const auto& [id, kept] : coordinator_.table_.ids()) coordinator_.NoteOpen(id);
    return {};
  }
  void OnLeaderReady(raft::Term term) override { coordinator_.OnLeaderReady(term); }
  void OnLeadershipLost() override { coordinator_.OnLeadershipLost(); }

 private:
  Coordinator& coordinator_;
};

Coordinator::Coordinator(const CoordinatorOptions& options, const ReplicaContext& context,
                         ReplicaObserver& observer)
    : options_(options),
      context_(context),
      observer_(observer),
      replica_(options.replica, context, std::make_unique<Machine>(*this), observer) {}

Coordinator::~Coordinator() {
  context_.executor.Cancel(tick_timer_);
  context_.executor.Cancel(housekeeping_timer_);
}

Status Coordinator::Start(const storage::GroupState& state, const raft::Membership& bootstrap) {
  ArmHousekeeping();
  return replica_.Start(state, bootstrap);
}

void Coordinator::Apply(const raft::Entry& entry) {
  if (stuck_ || entry.type != raft::EntryType::kCommand) return;
  const Result<Command> command = DecodeCommand(entry.payload.view());
  if (!command.ok()) {
    stuck_ = true;
    return observer_.OnFatal(options_.replica.group, command.error());
  }
  const std::vector<std::string_view> ids = IdsOf(*command);
  const KeptId* before = ids.empty() ? nullptr : table_.Find(ids.front());
  const TransactionNumber was_ongoing =
      before != nullptr && before->ongoing ? before->ongoing->number : TransactionNumber();
  last_verdict_ = {entry.index, table_.Apply(*command, {entry.term, entry.index})};
  for (const std::string_view id : ids) NoteOpen(id);
  if (std::holds_alternative<FenceCommand>(*command)) return OnFenced();
  if (markers_ == nullptr || ids.empty()) return;
  CountDecision(ids.front(), was_ongoing);
  for (const std::string_view id : ids) {
    if (table_.Find(id) == nullptr) end_order_.Forget(id);
    markers_->OnChanged(id);
  }
  ArmTick();
}

void Coordinator::CountDecision(std::string_view transactional_id, TransactionNumber was_ongoing) {
  const KeptId* kept = table_.Find(transactional_id);
  if (kept == nullptr || kept->decided.empty()) return;
  const Decided& last = kept->decided.back();
  if (last.transaction.number != was_ongoing) return;
  ++(last.commit ? decisions_.transactions_committed : decisions_.transactions_aborted);
  if (last.commit) timeout_streaks_.OnCommit(transactional_id);
}

void Coordinator::OnLeaderReady(raft::Term term) {
  const auto is_in_trash = [host = options_.host](GroupId participant) {
    const auto topic = host->metadata()->FindTopicOfGroup(participant);
    return topic != nullptr && topic->deleted_at_ms.has_value();
  };
  const auto epoch = static_cast<int32_t>(term);
  markers_ = std::make_unique<MarkerSender>(MarkerSender::Context{.group = options_.replica.group,
                                                                  .executor = context_.executor,
                                                                  .calls = *options_.host,
                                                                  .table = table_,
                                                                  .is_in_trash = is_in_trash},
                                            epoch);
  deferred_markers_ =
      std::make_unique<DeferredMarkers>(options_.replica.group, *options_.host, table_, epoch);
  for (const auto& [id, open] : open_since_us_) markers_->OnChanged(id);
  ArmTick();
  FenceIfRestored();
  if (!table_.ids().empty()) {
    log::Info("coordinates transactions group={} partition={} ids={} open={}",
              options_.replica.group.value(), options_.where.partition, table_.ids().size(),
              open_since_us_.size());
  }
}

void Coordinator::OnLeadershipLost() {
  context_.executor.Cancel(std::exchange(tick_timer_, 0));
  timing_out_.clear();
  timeout_streaks_ = {};
  if (markers_ != nullptr) end_order_ = EndOrder(context_.executor.NowUs());
  deferred_markers_.reset();
  if (const std::unique_ptr<MarkerSender> markers = std::move(markers_)) markers->EndWaits(Moved());
}

// ---- commands and reads ----

Status Coordinator::CheckServing(std::string_view transactional_id) const {
  TRY(CheckTransactionalId(transactional_id));
  const Status ready = replica_.CheckReadyLeader();
  if (ready.ok() && MustFence()) {
    return Error{ErrorCode::kUnavailable, "the cluster is being restored; try again"};
  }
  if (ready.ok() || ready.error().code == ErrorCode::kUnavailable) return ready;
  // Nothing was begun, so another node may be asked at once, also where this one shuts down.
  return Error{ErrorCode::kNotLeader, "this node does not coordinate the transactional id"};
}

Status Coordinator::CheckRoom(std::string_view owner, size_t max_bytes) const {
  if (table_.shares().RoomOf(owner, max_bytes) > 0) return {};
  const std::string where = "partition " + std::to_string(options_.where.partition);
  troubles::Note(kIdsFull, where + ", with " + std::to_string(table_.ids().size()) + " ids" +
                               table_.shares().LargestHolder());
  return Error{ErrorCode::kFailedPrecondition,
               where + " of " + options_.where.topic + " is full with " +
                   std::to_string(table_.ids().size()) +
                   " transactional ids that were used within the last hour; reuse ids, or wait"};
}

Subject Coordinator::SubjectOf(std::string transactional_id) const {
  const TransactionNumber completed = markers_->Delivered(transactional_id);
  return {.transactional_id = std::move(transactional_id),
          .at_ms = context_.DateMs(),
          .completed = completed};
}

template <class Raising>
void Coordinator::ProposeRaising(Raising command, Judged done) {
  constexpr bool kIsInit = std::is_base_of_v<InitCommand, Raising>;
  const auto holder = HolderOf(table_.Find(command.subject.transactional_id));
  const bool needs_id = holder ? holder->epoch >= kLastEpoch : kIsInit;
  if (!needs_id) return Propose(std::move(command), std::move(done));
  options_.host->AllotProducerId(
      options_.replica.group,
      [this, lifetime = lifetime_.watch(), holder, command = std::move(command),
       done = std::move(done)](const Result<int64_t>& allotted) mutable {
        if (lifetime.has_ended() || !allotted.ok()) {
          return done(Error{ErrorCode::kUnavailable, "no producer id can be had now; try again"});
        }
        // The client may have given up this request, and got its identity from another leader.
        // The table refuses other late commands, but a late Init would fence that producer.
        if (kIsInit && HolderOf(table_.Find(command.subject.transactional_id)) != holder) {
          return done(Error{ErrorCode::kUnavailable,
                            "the transactional id changed while the request waited; try again"});
        }
        command.subject.spare_producer_id = *allotted;
        Propose(std::move(command), std::move(done));
      });
}

void Coordinator::Propose(const Command& command, Judged done) {
  std::string id(IdsOf(command).front());
  replica_.Append(raft::EntryType::kCommand, EncodeCommand(command), 0,
                  [this, lifetime = lifetime_.watch(), id = std::move(id),
                   done = std::move(done)](const Result<Proposed>& proposed) mutable {
                    if (!proposed.ok()) return done(proposed.error());
                    // A checkpoint may have brought what the command did.
                    if (lifetime.has_ended() || last_verdict_.first != proposed->position.index) {
                      return done(Moved());
                    }
                    if (!last_verdict_.second.ok()) return done(last_verdict_.second.error());
                    done(table_.Find(id));
                  });
}

void Coordinator::Read(std::string transactional_id, Judged done) {
  replica_.ReadBarrier([this, lifetime = lifetime_.watch(), id = std::move(transactional_id),
                        done = std::move(done)](const Status& leads) mutable {
    if (!leads.ok()) return done(leads.error());
    if (lifetime.has_ended() || markers_ == nullptr) return done(Moved());
    done(table_.Find(id));
  });
}

// ---- producers ----

void Coordinator::Init(InitTransactions request, Callback<Result<ProducerIdentity>> done) {
  const std::string& id = request.transactional_id;
  if (const Status serving = CheckServing(id); !serving.ok()) return done(serving.error());
  if (request.timeout_ms <= 0 || request.timeout_ms > options_.max_timeout_ms) {
    return done(Error{ErrorCode::kInvalidArgument,
                      "the time-out of a transaction must be 1 to " +
                          std::to_string(options_.max_timeout_ms) +
                          " ms; choose such a one, or raise transactions.max_timeout_ms"});
  }
  const KeptId* known = table_.Find(id);
  if (known == nullptr) {
    const Status room = CheckRoom(request.owner, options_.max_bytes);
    if (!room.ok()) return done(room.error());
  } else if (!known->ongoing) {
    // There is nothing to abort, and each try would spend an epoch.
    if (const Status moves = markers_->CheckNotStalled(id); !moves.ok()) return done(moves.error());
  }
  Judged answer = [this, id, before = HolderOf(known),
                   done = std::move(done)](const Result<const KeptId*>& kept) mutable {
    if (!kept.ok()) return done(kept.error());
    if (markers_ == nullptr) return done(Moved());
    if (HolderOf(*kept) != before) end_order_.OnNewIdentity(id);
    markers_->Await(
        id, [producer = (*kept)->producer, done = std::move(done)](const Status& ended) mutable {
          if (!ended.ok()) return done(ended.error());
          done(producer);
        });
  };
  const InitCommand command{SubjectOf(id), request.timeout_ms, request.current};
  if (request.owner.empty() || (known != nullptr && known->owner == request.owner)) {
    return ProposeRaising(command, std::move(answer));
  }
  ProposeRaising(OwnedInitCommand{command, std::move(request.owner)}, std::move(answer));
}

void Coordinator::End(EndTransaction request, Callback<Result<ProducerIdentity>> done) {
  if (const Status serving = CheckServing(request.transactional_id); !serving.ok()) {
    return done(serving.error());
  }
  if (const Status timely = CheckNotLate(request); !timely.ok()) return done(timely.error());
  const std::string id = request.transactional_id;
  if (!CommitsNothing(request, table_.Find(id))) {
    return ProposeEnd(std::move(request), std::move(done));
  }
  // The transaction may have begun under a leader that has replaced this one.
  Read(id, [this, request = std::move(request),
            done = std::move(done)](const Result<const KeptId*>& kept) mutable {
    if (!kept.ok()) return done(kept.error());
    if (!CommitsNothing(request, *kept)) return ProposeEnd(std::move(request), std::move(done));
    done(Error{ErrorCode::kInvalidTransactionState, "no transaction is ongoing: it cannot commit"});
  });
}

void Coordinator::NoteConnection(const std::string& transactional_id,
                                 const ProducerIdentity& producer,
                                 const ClientConnection& connection) {
  if (!CheckServing(transactional_id).ok()) return;
  if (HolderOf(table_.Find(transactional_id)) != producer) return;
  end_order_.OnAdd(transactional_id, connection);
}

/// The table refuses a request of another identity, which must not count as the producer's.
Status Coordinator::CheckNotLate(const EndTransaction& request) {
  const std::string& id = request.transactional_id;
  if (request.raises_epoch || !request.connection ||
      HolderOf(table_.Find(id)) != request.producer) {
    return {};
  }
  if (end_order_.MayBeLate(id, *request.connection)) {
    log::Info("refused the end of a transaction over a former connection id=\"{}\"", Printable(id));
    return Error{ErrorCode::kOutOfOrderSequence,
                 "its producer may have ended that transaction over another connection"};
  }
  end_order_.OnEnd(id, *request.connection, context_.executor.NowUs());
  return {};
}

/// Stamps serve only the backup. It may begin a moment after the first commit.
bool Coordinator::StampsCommits() const {
  const ClusterMetadataPtr metadata = options_.host->metadata();
  return options_.has_bucket && (metadata->backup == nullptr || !metadata->backup->is_read_only);
}

void Coordinator::ProposeEnd(EndTransaction request, Callback<Result<ProducerIdentity>> done) {
  const EndCommand command{SubjectOf(std::move(request.transactional_id)), request.producer,
                           request.commit, request.raises_epoch};
  Judged answer = [done = std::move(done)](const Result<const KeptId*>& kept) mutable {
    if (!kept.ok()) return done(kept.error());
    done((*kept)->producer);
  };
  const auto propose = [this, &answer](const auto& end) {
    if (!end.raises_epoch) return Propose(end, std::move(answer));
    ProposeRaising(end, std::move(answer));
  };
  if (!command.commit || !StampsCommits()) return propose(command);
  propose(StampedEndCommand{command, options_.replica.group, context_.AgreedDateMs()});
}

// ---- participants ----

void Coordinator::Answer(const TransactionQuestion& question, std::vector<GroupId> participants,
                         Callback<Result<Admission>> done) {
  const std::string& id = question.transactional_id;
  if (const Status serving = CheckServing(id); !serving.ok()) return done(serving.error());
  switch (question.kind) {
    case TransactionQuestion::Kind::kAdd:
      // Only open transactions take a shard that far, and they end.
      if (const KeptId* known = table_.Find(id);
          known != nullptr &&
          !CheckRoom(known->owner, options_.max_bytes + options_.max_bytes / 2).ok()) {
        return done(Error{ErrorCode::kThrottled,
                          "the coordinator has no room until open transactions end; try again"});
      }
      return Propose(AddCommand{SubjectOf(id), question.producer, participants},
                     [this, id, participants,
                      done = std::move(done)](const Result<const KeptId*>& kept) mutable {
                       if (!kept.ok() && kept.error().code == ErrorCode::kFailedPrecondition) {
                         troubles::Note(kTransactionsFull);
                       }
                       Admit(id, std::move(participants), kept, std::move(done));
                     });
    case TransactionQuestion::Kind::kVerify:
      return Verify(question, std::move(participants), std::move(done));
    case TransactionQuestion::Kind::kInquire:
    case TransactionQuestion::Kind::kAbort: return Inquire(question, std::move(done));
  }
  done(Error{ErrorCode::kUnsupportedVersion, "the question is not known here"});
}

/// An old client keeps its epoch: were it answered earlier, its next batch could join the
/// transaction that is ending.
void Coordinator::Admit(const std::string& transactional_id, std::vector<GroupId> participants,
                        const Result<const KeptId*>& kept, Callback<Result<Admission>> done) {
  if (!kept.ok()) return done(kept.error());
  const std::optional<Transaction>& ongoing = (*kept)->ongoing;
  if (markers_ == nullptr || !ongoing) return done(Moved());
  const Admission admission{ongoing->number, (*kept)->timeout_ms};
  markers_->Await(transactional_id,
                  [this, transactional_id, participants = std::move(participants), admission,
                   done = std::move(done)](const Status& ended) mutable {
                    if (!ended.ok()) return done(ended.error());
                    if (table_.IsDeferredIn(transactional_id, participants)) {
                      return done(Error{ErrorCode::kThrottled,
                                        "an earlier transaction of the id has not ended in a topic "
                                        "that was deleted; try again"});
                    }
                    done(admission);
                  });
}

void Coordinator::Verify(const TransactionQuestion& question, std::vector<GroupId> participants,
                         Callback<Result<Admission>> done) {
  Read(question.transactional_id, [this, question, participants = std::move(participants),
                                   done = std::move(done)](Result<const KeptId*> kept) mutable {
    if (kept.ok()) kept = table_.CheckProducer(question.transactional_id, question.producer);
    const auto was_added = [&kept](GroupId participant) {
      const std::optional<Transaction>& ongoing = (*kept)->ongoing;
      return ongoing && std::ranges::binary_search(ongoing->participants, participant);
    };
    if (kept.ok() && !std::ranges::all_of(participants, was_added)) {
      return done(
          Error{ErrorCode::kInvalidTransactionState,
                "the producer has no ongoing transaction to which it added this partition"});
    }
    Admit(question.transactional_id, std::move(participants), kept, std::move(done));
  });
}

void Coordinator::Inquire(const TransactionQuestion& question, Callback<Result<Admission>> done) {
  Read(question.transactional_id,
       [this, question, done = std::move(done)](const Result<const KeptId*>& read) mutable {
         if (!read.ok()) return done(read.error());
         const KeptId* kept = *read;  // the id of a deferred transaction may have expired
         const Admission known{question.number, kept == nullptr ? 0 : kept->timeout_ms};
         const bool aborts = question.kind == TransactionQuestion::Kind::kAbort;
         if (kept != nullptr && kept->ongoing && kept->ongoing->number == question.number) {
           if (!aborts) return done(known);
           return AbortOngoing(question.transactional_id, question.number,
                               [known, done = std::move(done)](const Status& aborted) mutable {
                                 done(aborted.ok() ? Result(known) : aborted.error());
                               });
         }
         const Decided* decided = table_.FindDecided(question.transactional_id, question.number);
         if (decided == nullptr) {
           return done(Error{ErrorCode::kNotFound, "no such transaction is ongoing or decided"});
         }
         if (!aborts || !decided->commit) return done(known);
         done(Error{ErrorCode::kInvalidTransactionState,
                    "the transaction is committed, and its marker is on its way"});
       });
}

// ---- operators ----

void Coordinator::Abort(AbortTransaction request, Callback<Status> done) {
  const std::string id = request.transactional_id;
  if (const Status serving = CheckServing(id); !serving.ok()) return done(serving);
  Read(id, [this, request = std::move(request),
            done = std::move(done)](const Result<const KeptId*>& kept) mutable {
    if (!kept.ok()) return done(kept.error());
    if (*kept == nullptr) return done(NoSuchTransactionalId());
    const Error none{ErrorCode::kFailedPrecondition,
                     "that transaction is not ongoing any more; one that is decided ends by itself "
                     "as soon as its partitions have leaders"};
    const std::optional<Transaction>& ongoing = (*kept)->ongoing;
    if (!ongoing || request.start_ms.value_or(ongoing->start_ms) != ongoing->start_ms) {
      return done(none);
    }
    AbortOngoing(std::move(request.transactional_id), ongoing->number,
                 [none, done = std::move(done)](const Status& aborted) mutable {
                   const bool late =
                       !aborted.ok() && aborted.error().code == ErrorCode::kInvalidTransactionState;
                   done(late ? none : aborted);
                 });
  });
}

void Coordinator::AbortOngoing(std::string transactional_id, TransactionNumber number,
                               Callback<Status> done) {
  ProposeRaising(AbortCommand{SubjectOf(transactional_id), number},
                 [group = options_.replica.group, id = transactional_id,
                  done = std::move(done)](const Result<const KeptId*>& kept) mutable {
                   if (!kept.ok()) return done(kept.error());
                   log::Info("aborted a transaction for its producer group={} id=\"{}\"",
                             group.value(), Printable(id));
                   done({});
                 });
}

}  // namespace jangada::server::transactions
