#include "server/partition/participant.h"

#include <algorithm>
#include <optional>
#include <string>

#include "base/log.h"
#include "base/printable.h"
#include "server/partition/transaction_troubles.h"

namespace jangada::server {
namespace {

/// Then the coordinator hears that a marker is not committed yet, and sends it again.
constexpr int64_t kProposalUs = 1'500'000;
/// A leader remembers a marker for so long after it last came: several of its coordinator's tries.
constexpr int64_t kRememberMarkerUs = 10'000'000;
/// How often a leader looks for transactions that have outlived their time-outs, and how long it
/// leaves them to their coordinators before it asks, and between two questions.
constexpr int64_t kWatchUs = 1'000'000;
constexpr int64_t kGraceUs = 5'000'000;

Error NotLeading() {
  return {ErrorCode::kNotLeader, "this node no longer leads: nothing was written; ask the leader"};
}

Error TryAgain(const std::string& why) {
  return {ErrorCode::kThrottled, "nothing was written, try again: " + why};
}

/// What went wrong on the way to the coordinator is not this log's error.
Error AsRefusal(const Error& error) {
  switch (error.code) {
    case ErrorCode::kProducerFenced:
    case ErrorCode::kTransactionAborted:
    case ErrorCode::kInvalidTransactionState:
    case ErrorCode::kUnknownProducer:
    case ErrorCode::kInvalidArgument:
    case ErrorCode::kFailedPrecondition: return error;
    default: return TryAgain("the transaction's coordinator has not agreed: " + error.message);
  }
}

TransactionQuestion About(const BeginTransaction& begun, TransactionQuestion::Kind kind) {
  return {.kind = kind,
          .transactional_id = begun.transactional_id,
          .producer = begun.producer,
          .number = begun.number};
}

}  // namespace

Participant::~Participant() { context_.executor.Cancel(timer_); }

void Participant::OnLeaderReady(const OpenTransactions& applied) {
  leadership_ = std::make_shared<bool>(true);
  proposed_ = applied;
  for (const auto& [producer_id, open] : proposed_.all()) {
    Watch(open.begun);
    unconfirmed_.insert(producer_id);
  }
}

void Participant::OnLeadershipLost() {
  leadership_.reset();
  context_.executor.Cancel(std::exchange(timer_, 0));
  proposed_ = {};
  watched_.clear();
  markers_.clear();
  unconfirmed_.clear();
  for (auto& [producer_id, asking] : std::exchange(asking_, {})) {
    for (Joining& joining : asking.waiting) joining.done(NotLeading());
  }
  for (auto& [marker, waiting] : std::exchange(ending_, {})) {
    for (Callback<Status>& done : waiting) {
      done(Error{ErrorCode::kTimeout, "the leadership changed before the marker was committed"});
    }
  }
}

void Participant::Ask(TransactionQuestion question, Callback<Result<Admission>> done) {
  if (options_.calls == nullptr) return done(Error{ErrorCode::kUnavailable, "there is none"});
  options_.calls->Ask(options_.group, std::move(question),
                      [leads = std::weak_ptr<bool>(leadership_),
                       done = std::move(done)](Result<Admission> answer) mutable {
                        if (!leads.expired()) done(std::move(answer));
                      });
}

Status Participant::Propose(raft::EntryType type, Bytes payload, Callback<Status> done) {
  return replica_->TryAppend(
      type, std::move(payload), type == raft::EntryType::kRecords ? 1 : 0,
      [leads = std::weak_ptr<bool>(leadership_),
       done = std::move(done)](const Result<Proposed>& proposed) mutable {
        if (!leads.expired()) done(proposed.ok() ? Status() : proposed.error());
      },
      context_.executor.NowUs() + kProposalUs);
}

// ---- beginnings ----

bool Participant::IsOpen(const TransactionClaim& claim) const {
  if (!claim.adds && unconfirmed_.contains(claim.producer.producer_id)) return false;
  const OpenTransaction* open = proposed_.Find(claim.producer.producer_id);
  return open != nullptr && open->begun.producer == claim.producer &&
         open->begun.transactional_id == claim.transactional_id;
}

void Participant::Join(const TransactionClaim& claim, Callback<Status> done) {
  if (leadership_ == nullptr) return done(NotLeading());
  const int64_t producer_id = claim.producer.producer_id;
  if (const auto asking = asking_.find(producer_id); asking != asking_.end()) {
    return asking->second.waiting.push_back({claim, std::move(done)});
  }
  if (!HasOpen(producer_id) && proposed_.all().size() + asking_.size() >= kMaxOpenTransactions) {
    troubles::Note(kTransactionsFull);
    return done(TryAgain(std::to_string(kMaxOpenTransactions) +
                         " transactions are open in the partition, which is the limit"));
  }
  asking_[producer_id].waiting.push_back({claim, std::move(done)});
  using enum TransactionQuestion::Kind;
  Ask({.kind = claim.adds ? kAdd : kVerify,
       .transactional_id = claim.transactional_id,
       .producer = claim.producer},
      [this, producer_id](const Result<Admission>& answer) { OnAnswer(producer_id, answer); });
}

/// Those with another claim have learnt nothing, and ask anew.
void Participant::OnAnswer(int64_t producer_id, const Result<Admission>& answer) {
  Asking asking = std::move(asking_.extract(producer_id).mapped());
  const TransactionClaim asked = asking.waiting.front().claim;
  const Status begun =
      answer.ok() ? Begin(asked, *answer, asking.ended) : AsRefusal(answer.error());
  for (Joining& joining : asking.waiting) joining.done(joining.claim == asked ? begun : Status());
}

Status Participant::Begin(const TransactionClaim& claim, const Admission& admission,
                          TransactionNumber ended) {
  // An old client keeps its epoch, so what waited here may belong to the transaction that has just
  // ended. Only a client that still waits for it sends it again.
  if (!claim.adds && ended != TransactionNumber()) {
    return TryAgain("a transaction of the producer has ended meanwhile");
  }
  // No second marker would come (KIP-890). Asked anew, the coordinator says what has happened.
  if (admission.number <= ended) return {};
  NameIfUnnamed(claim, admission);
  const OpenTransaction* open = proposed_.Find(claim.producer.producer_id);
  if (open == nullptr || open->begun.number == admission.number) {
    unconfirmed_.erase(claim.producer.producer_id);
    if (IsOpen(claim)) return {};
  }
  if (open != nullptr) {
    Inquire(claim.producer.producer_id);
    return TryAgain("the producer's last transaction has not ended here");
  }
  const BeginTransaction begun{.transactional_id = claim.transactional_id,
                               .producer = claim.producer,
                               .number = admission.number,
                               .timeout_ms = admission.timeout_ms,
                               .start_ms = context_.DateMs()};
  TRY(Propose(raft::EntryType::kCommand, options_.encode_begin(begun), [](const Status&) {}));
  proposed_.Begin(begun);
  Watch(begun);
  return {};
}

/// The log keeps it unnamed, so each new leader learns the name from the producer's next batch.
void Participant::NameIfUnnamed(const TransactionClaim& claim, const Admission& admission) {
  const int64_t producer_id = claim.producer.producer_id;
  const OpenTransaction* found = proposed_.Find(producer_id);
  if (found == nullptr || !found->begun.is_unnamed()) return;
  if (found->begun.producer != claim.producer) {
    watched_.at(producer_id).inquire_at_us = 0;  // a later one is admitted, so this one has ended
    return;
  }
  OpenTransaction open = *found;
  open.begun.transactional_id = claim.transactional_id;
  open.begun.number = admission.number;
  open.begun.timeout_ms = admission.timeout_ms;
  proposed_.Begin(open.begun);
  proposed_.NoteRecords(producer_id, open.first_offset, open.end_offset);
  Watch(open.begun);
}

// ---- ends ----

void Participant::End(const TransactionEnd& end, Callback<Status> done) {
  if (const Status ready = replica_->CheckReadyLeader(); !ready.ok()) return done(ready);
  const int64_t producer_id = end.producer.producer_id;
  if (const auto asking = asking_.find(producer_id); asking != asking_.end()) {
    asking->second.ended = std::max(asking->second.ended, end.number);
  }
  if (const auto ending = ending_.find({producer_id, end.number}); ending != ending_.end()) {
    return ending->second.push_back(std::move(done));
  }
  const OpenTransaction* open = proposed_.Find(producer_id);
  // The later one was admitted when this marker had been committed everywhere.
  if (open != nullptr && open->begun.number > end.number) return done({});
  if (open != nullptr && open->begun.is_unnamed() &&
      end.producer.epoch < open->begun.producer.epoch) {
    return done({});
  }
  if (open != nullptr && open->begun.number < end.number && !open->begun.is_unnamed()) {
    Inquire(producer_id);
    return done(TryAgain("the producer's last transaction has not ended here"));
  }
  if (open == nullptr) {
    if (const std::optional<Status> answer = AnswerRepeatedMarker(end)) return done(*answer);
    // A restore looks for the marker of a stamped commit, so that one is written in any case.
    if (options_.is_mirror && options_.is_mirror() && !end.stamp.is_set()) {
      return replica_->ReadBarrier(std::move(done));
    }
  }
  // Also where nothing is open: only the commit proves that no other leader has opened it.
  WriteMarker(end, std::move(done));
}

/// A second marker would be as slow as the first, so the coordinator might never hear of either.
std::optional<Status> Participant::AnswerRepeatedMarker(const TransactionEnd& end) {
  const auto found = markers_.find(end.producer.producer_id);
  if (found == markers_.end() || found->second.number < end.number) return std::nullopt;
  ProposedMarker& marker = found->second;
  marker.asked_us = context_.executor.NowUs();
  // A leader never replaces its own entries.
  if (replica_->applied() >= marker.index) return Status();
  return Status(Error{ErrorCode::kTimeout, "the marker is not committed yet"});
}

void Participant::WriteMarker(const TransactionEnd& end, Callback<Status> done) {
  const int64_t producer_id = end.producer.producer_id;
  const std::optional<OpenTransaction> open = proposed_.End(producer_id);
  const storage::Marker marker{.producer_id = producer_id,
                               .epoch = end.producer.epoch,
                               .commit = end.commit,
                               .coordinator_epoch = end.coordinator_epoch,
                               .timestamp_ms = context_.DateMs(),
                               .first_offset = open ? open->first_offset : -1,
                               .stable_offset = proposed_.StableOffset(replica_->next_offset() + 1),
                               .stamp = end.stamp};
  const std::pair key(producer_id, end.number);
  const Status proposed =
      Propose(options_.end_type, options_.encode_end(marker), [this, key](const Status& fate) {
        auto ending = ending_.extract(key);
        for (Callback<Status>& waiting : ending.mapped()) waiting(fate);
      });
  if (proposed.ok()) {
    watched_.erase(producer_id);
    markers_[producer_id] = {.number = end.number,
                             .index = replica_->status().last.index,
                             .asked_us = context_.executor.NowUs()};
    ArmTimer();
    return ending_[key].push_back(std::move(done));
  }
  if (open) proposed_.Begin(open->begun);
  if (open && open->first_offset >= 0) {
    proposed_.NoteRecords(producer_id, open->first_offset, open->end_offset);
  }
  done(proposed);
}

void Participant::Abort(const ProducerIdentity& producer, Callback<Status> done) {
  if (const Status ready = replica_->CheckReadyLeader(); !ready.ok()) return done(ready);
  const OpenTransaction* open = proposed_.Find(producer.producer_id);
  const std::string name = "producer " + std::to_string(producer.producer_id);
  if (open == nullptr || options_.calls == nullptr) {
    return done(Error{ErrorCode::kInvalidTransactionState,
                      name + " has no open transaction in this partition"});
  }
  if (open->begun.producer != producer) {
    return done(Error{ErrorCode::kProducerFenced, "the open transaction of " + name +
                                                      " has epoch " +
                                                      std::to_string(open->begun.producer.epoch)});
  }
  if (open->begun.is_unnamed()) return AbortOrphan(BeginTransaction(open->begun), std::move(done));
  options_.calls->Ask(options_.group, About(open->begun, TransactionQuestion::Kind::kAbort),
                      [this, leads = std::weak_ptr<bool>(leadership_), begun = open->begun,
                       done = std::move(done)](const Result<Admission>& answer) mutable {
                        if (answer.ok()) return done({});
                        if (answer.error().code != ErrorCode::kNotFound) {
                          return done(answer.error());
                        }
                        if (leads.expired()) return done(NotLeading());
                        EndOrphan(begun, &Participant::RefuseAbort, std::move(done));
                      });
}

// ---- orphans ----

void Participant::Watch(const BeginTransaction& begun) {
  const int64_t timeout_ms = begun.is_unnamed() ? options_.max_timeout_ms : begun.timeout_ms;
  watched_[begun.producer.producer_id] = {.inquire_at_us = context_.executor.NowUs() +
                                                           timeout_ms * 1000 + kGraceUs};
  ArmTimer();
}

void Participant::ArmTimer() {
  if (timer_ != 0 || (watched_.empty() && markers_.empty())) return;
  timer_ = context_.executor.After(kWatchUs, [this] {
    timer_ = 0;
    const int64_t now_us = context_.executor.NowUs();
    for (const auto& [producer_id, watched] : watched_) {
      if (watched.inquire_at_us <= now_us) Inquire(producer_id);
    }
    std::erase_if(markers_, [now_us](const auto& marker) {
      return now_us - marker.second.asked_us >= kRememberMarkerUs;
    });
    ArmTimer();
  });
}

const OpenTransaction* Participant::FindStillOpen(const BeginTransaction& begun) const {
  const OpenTransaction* open = proposed_.Find(begun.producer.producer_id);
  return open != nullptr && open->begun.number == begun.number ? open : nullptr;
}

void Participant::Inquire(int64_t producer_id) {
  Watched& watched = watched_.at(producer_id);
  const BeginTransaction begun = proposed_.Find(producer_id)->begun;
  if (begun.is_unnamed() && context_.executor.NowUs() < watched.inquire_at_us) return;
  if (std::exchange(watched.inquiring, true)) return;
  // What fails is found again.
  auto ask_later = [this, leads = std::weak_ptr<bool>(leadership_), begun](const Status&) {
    if (leads.expired() || FindStillOpen(begun) == nullptr) return;
    watched_[begun.producer.producer_id] = {.inquire_at_us = context_.executor.NowUs() + kGraceUs};
  };
  if (begun.is_unnamed()) {
    // The caller may be walking over the open transactions.
    return context_.executor.Post(
        [this, leads = std::weak_ptr<bool>(leadership_), begun, ask_later] {
          if (!leads.expired()) EndOrphan(begun, &Participant::CommitAgain, ask_later);
        });
  }
  Ask(About(begun, TransactionQuestion::Kind::kInquire),
      [this, begun, ask_later](const Result<Admission>& answer) {
        if (answer.ok() || answer.error().code != ErrorCode::kNotFound) return ask_later({});
        EndOrphan(begun, &Participant::CommitAgain, ask_later);
      });
}

/// A coordinator forgets a transaction when its markers are committed everywhere. So one that it
/// does not know, and that is still open here, was lost with a part of a log: its own, or this one.
void Participant::EndOrphan(const BeginTransaction& begun, OrphanStep if_committed,
                            Callback<Status> done) {
  const OpenTransaction* open = FindStillOpen(begun);
  if (open == nullptr || open->first_offset < 0 || !options_.find_lost_commit) {
    return AbortOrphan(begun, std::move(done));
  }
  auto on_found = [this, if_committed, leads = std::weak_ptr<bool>(leadership_), begun,
                   done = std::move(done)](const Result<bool>& was_committed) mutable {
    if (leads.expired()) return done(NotLeading());
    if (!was_committed.ok()) return done(was_committed.error());
    (this->*(*was_committed ? if_committed : &Participant::AbortOrphan))(begun, std::move(done));
  };
  options_.find_lost_commit(*open, std::move(on_found));
}

void Participant::RefuseAbort(const BeginTransaction& begun, Callback<Status> done) {
  done(Error{ErrorCode::kInvalidTransactionState,
             "the transaction of producer " + std::to_string(begun.producer.producer_id) +
                 " was committed, and its marker is lost; it gets a new one after its time-out"});
}

void Participant::CommitAgain(const BeginTransaction& begun, Callback<Status> done) {
  if (FindStillOpen(begun) == nullptr) return done({});
  log::Warn("a lost commit marker is written again group={} id=\"{}\" producer={}",
            options_.group.value(), Printable(begun.transactional_id), begun.producer.producer_id);
  End({.producer = begun.producer, .number = begun.number, .commit = true}, std::move(done));
}

void Participant::AbortOrphan(const BeginTransaction& begun, Callback<Status> done) {
  if (FindStillOpen(begun) == nullptr) return done({});
  // Counted once it is committed: a leader that was replaced has only missed the marker.
  End({.producer = begun.producer, .number = begun.number}, [this, begun, done = std::move(done)](
                                                                const Status& written) mutable {
    if (written.ok()) {
      ++orphans_aborted_;
      troubles::Note(kOrphanTransactions);
      log::Warn("aborted a transaction that no coordinator knows group={} id=\"{}\" producer={}",
                options_.group.value(), Printable(begun.transactional_id),
                begun.producer.producer_id);
    }
    done(written);
  });
}

}  // namespace jangada::server
