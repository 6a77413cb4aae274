#include "server/transactions/transaction_table.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/crc32c.h"
#include "server/cluster/fields.h"
#include "server/transactions/requests.h"

namespace jangada::server::transactions {
namespace {

constexpr uint8_t kStateVersion = 1;
constexpr uint8_t kStateVersionWithDeferred = 2;
constexpr uint8_t kRestoredStateVersion = 3;     // version 2, and the id of the restored cluster
constexpr uint8_t kStateVersionWithOwners = 4;   // version 3, and the owners
constexpr uint8_t kStateVersionWithCommits = 5;  // version 4, and the pending commits
// In memory, about.
constexpr size_t kIdBytes = sizeof(KeptId) + 32;  // with its node of the map
constexpr size_t kDecidedBytes = sizeof(Decided) + 16;

size_t SizeOf(std::string_view id, const std::vector<Decided>& decisions) {
  size_t participants = 0;
  for (const Decided& decided : decisions) participants += decided.transaction.participants.size();
  return id.size() + kDecidedBytes * decisions.size() + sizeof(GroupId) * participants;
}

size_t SizeOf(std::string_view id, const KeptId& kept) {
  const size_t ongoing = kept.ongoing ? kept.ongoing->participants.size() : 0;
  return kIdBytes + SizeOf(id, kept.decided) + sizeof(GroupId) * ongoing;
}

const Decided* WithNumber(const std::vector<Decided>& decisions, TransactionNumber number) {
  const auto found = std::ranges::find_if(
      decisions, [number](const Decided& one) { return one.transaction.number == number; });
  return found == decisions.end() ? nullptr : &*found;
}

Error Unknown() {
  return {ErrorCode::kUnknownProducer,
          "the transactional id is not known, or was idle for so long that it is forgotten; "
          "initialize it"};
}

/// Why `producer`, which is not the id's present identity, may not go on.
Error Outdated(const KeptId& kept, const ProducerIdentity& producer) {
  if (producer == kept.previous && kept.previous_ended == Ending::kAbortedByOthers) {
    return {ErrorCode::kTransactionAborted,
            "the transaction was aborted, by its time-out of " + std::to_string(kept.timeout_ms) +
                " ms or by an operator; abort it, and do its work again"};
  }
  return {ErrorCode::kProducerFenced, "producer " + std::to_string(producer.producer_id) +
                                          " epoch " + std::to_string(producer.epoch) +
                                          " no longer has the transactional id; stop it"};
}

/// The answer to an End of a transaction that is over.
Status EndAgain(Ending ended, bool commit) {
  if (commit == (ended == Ending::kCommitted)) return {};
  const char* state = "no transaction is ongoing";
  if (ended == Ending::kCommitted) state = "the transaction was committed";
  if (ended == Ending::kAborted) state = "the transaction was aborted";
  return Error{ErrorCode::kInvalidTransactionState,
               std::string(state) + (commit ? ": it cannot commit" : ": it cannot abort")};
}

/// `marker`: the identity that its markers carry.
void Decide(KeptId& kept, ProducerIdentity marker, bool commit) {
  if (!kept.ongoing) return;
  kept.decided.push_back({*std::move(kept.ongoing), marker, commit});
  kept.ongoing.reset();
}

ProducerIdentity WithNextEpoch(const ProducerIdentity& producer) {
  return {producer.producer_id,
          static_cast<int16_t>(std::min<int>(producer.epoch + 1, kFencedEpoch))};
}

/// Ends the identity, and with it what is ongoing.
Status RaiseEpoch(KeptId& kept, const Subject& subject, Ending why) {
  const bool runs_out = kept.producer.epoch >= kLastEpoch;
  if (runs_out && subject.spare_producer_id < 0) {
    return Error{ErrorCode::kUnavailable, "the producer needs a new id first; try again"};
  }
  const ProducerIdentity raised = WithNextEpoch(kept.producer);
  Decide(kept, raised, why == Ending::kCommitted);
  kept.previous = kept.producer;
  kept.previous_ended = why;
  kept.producer = runs_out ? ProducerIdentity{subject.spare_producer_id, 0} : raised;
  kept.ended_in_epoch = Ending::kNone;
  return {};
}

void Complete(KeptId& kept, TransactionNumber through) {
  std::erase_if(kept.decided,
                [through](const Decided& one) { return one.transaction.number <= through; });
}

}  // namespace

const KeptId* TransactionTable::Find(std::string_view transactional_id) const {
  const auto found = ids_.find(transactional_id);
  return found == ids_.end() ? nullptr : &found->second;
}

Result<const KeptId*> TransactionTable::CheckProducer(std::string_view transactional_id,
                                                      const ProducerIdentity& producer) const {
  const KeptId* kept = Find(transactional_id);
  if (kept == nullptr) return Unknown();
  if (producer != kept->producer) return Outdated(*kept, producer);
  return kept;
}

bool TransactionTable::IsDeferredIn(std::string_view transactional_id,
                                    const std::vector<GroupId>& participants) const {
  const auto found = deferred_.find(transactional_id);
  if (found == deferred_.end()) return false;
  return std::ranges::any_of(found->second, [&participants](const Decided& one) {
    return std::ranges::find_first_of(participants, one.transaction.participants) !=
           participants.end();
  });
}

const Decided* TransactionTable::FindDecided(std::string_view transactional_id,
                                             TransactionNumber number) const {
  if (const KeptId* kept = Find(transactional_id)) {
    if (const Decided* decided = WithNumber(kept->decided, number)) return decided;
  }
  const auto found = deferred_.find(transactional_id);
  return found == deferred_.end() ? nullptr : WithNumber(found->second, number);
}

TransactionEnd TransactionTable::EndOf(const Decided& decided) const {
  const TransactionNumber number = decided.transaction.number;
  TransactionEnd end{.producer = decided.marker, .number = number, .commit = decided.commit};
  if (!decided.commit) return end;
  // It was decided after it began, and mostly a moment ago.
  for (auto commit = pending_.commits().rbegin(); commit != pending_.commits().rend(); ++commit) {
    if (commit->part.number == number) end.stamp = commit->stamp;
    if (end.stamp.is_set() || commit->stamp.index < number.index) break;
  }
  return end;
}

Status TransactionTable::Apply(const Command& command, TransactionNumber place) {
  return std::visit([this, place](const auto& body) { return Do(body, place); }, command);
}

Status TransactionTable::Change(const Subject& subject,
                                const std::function<Status(KeptId&)>& change) {
  const auto found = ids_.find(subject.transactional_id);
  if (found == ids_.end()) return Unknown();
  KeptId& kept = found->second;
  shares_.Remove(kept.owner, SizeOf(found->first, kept));
  Complete(kept, subject.completed);
  Status changed = change(kept);
  if (changed.ok()) kept.used_ms = std::max(kept.used_ms, subject.at_ms);
  shares_.Add(kept.owner, SizeOf(found->first, kept));
  return changed;
}

Status TransactionTable::Do(const InitCommand& command, TransactionNumber) {
  const Subject& subject = command.subject;
  if (!ids_.contains(subject.transactional_id)) {
    if (subject.spare_producer_id < 0) {
      return Error{ErrorCode::kUnavailable, "the transactional id has just expired; try again"};
    }
    KeptId& kept = ids_[subject.transactional_id];
    kept.producer = {subject.spare_producer_id, 0};
    kept.timeout_ms = command.timeout_ms;
    kept.used_ms = subject.at_ms;
    shares_.Add(kept.owner, SizeOf(subject.transactional_id, kept));
    return {};
  }
  return Change(subject, [&](KeptId& kept) -> Status {
    if (command.current && *command.current != kept.producer) {
      // The present identity was made for this producer, which has not learnt it (KIP-360).
      if (*command.current == kept.previous && kept.previous_ended != Ending::kReplaced) return {};
      return Outdated(kept, *command.current);
    }
    TRY(RaiseEpoch(kept, subject, command.current ? Ending::kRenewed : Ending::kReplaced));
    kept.timeout_ms = command.timeout_ms;
    return {};
  });
}

Status TransactionTable::Do(const OwnedInitCommand& command, TransactionNumber place) {
  TRY(Do(static_cast<const InitCommand&>(command), place));
  auto& [id, kept] = *ids_.find(command.subject.transactional_id);
  shares_.Remove(std::exchange(kept.owner, command.owner), SizeOf(id, kept));
  shares_.Add(kept.owner, SizeOf(id, kept));
  return {};
}

Status TransactionTable::Do(const AddCommand& command, TransactionNumber place) {
  return Change(command.subject, [&](KeptId& kept) -> Status {
    if (command.producer != kept.producer) return Outdated(kept, command.producer);
    if (!kept.ongoing && kept.decided.size() >= kMaxDecided) {
      return Error{ErrorCode::kThrottled,
                   "earlier transactions of the id have not ended in all their partitions"};
    }
    const auto is_new = [&kept](GroupId group) {
      return !kept.ongoing || !std::ranges::binary_search(kept.ongoing->participants, group);
    };
    std::vector<GroupId> added;
    std::ranges::copy_if(command.participants, std::back_inserter(added), is_new);
    std::ranges::sort(added);
    added.erase(std::ranges::unique(added).begin(), added.end());
    if ((kept.ongoing ? kept.ongoing->participants.size() : 0) + added.size() > kMaxParticipants) {
      return Error{ErrorCode::kFailedPrecondition,
                   "a transaction can have " + std::to_string(kMaxParticipants) +
                       " partitions at most; abort it, and write in smaller ones"};
    }
    if (!kept.ongoing) kept.ongoing = Transaction{place, command.subject.at_ms, {}};
    std::vector<GroupId>& all = kept.ongoing->participants;
    std::vector<GroupId> merged;
    std::ranges::merge(all, added, std::back_inserter(merged));
    all = std::move(merged);
    return {};
  });
}

Status TransactionTable::Do(const EndCommand& command, TransactionNumber) {
  const Ending ending = command.commit ? Ending::kCommitted : Ending::kAborted;
  return Change(command.subject, [&](KeptId& kept) -> Status {
    if (command.producer != kept.producer) {
      const Ending ended = command.producer == kept.previous ? kept.previous_ended : Ending::kNone;
      if (ended == Ending::kCommitted || ended == Ending::kAborted) {
        return EndAgain(ended, command.commit);
      }
      if (ended == Ending::kAbortedByOthers && !command.commit) return {};
      return Outdated(kept, command.producer);
    }
    const bool was_aborted = !kept.ongoing && kept.ended_in_epoch == Ending::kAborted;
    // Also where nothing is ongoing: a first batch may still be on its way.
    if (command.raises_epoch && !(command.commit && was_aborted)) {
      return RaiseEpoch(kept, command.subject, ending);
    }
    if (!kept.ongoing) return EndAgain(kept.ended_in_epoch, command.commit);
    Decide(kept, kept.producer, command.commit);
    kept.ended_in_epoch = ending;
    return {};
  });
}

Status TransactionTable::Do(const StampedEndCommand& command, TransactionNumber place) {
  const std::string& id = command.subject.transactional_id;
  const KeptId* kept = Find(id);
  const bool was_ongoing = kept != nullptr && kept->ongoing.has_value();
  TRY(Do(static_cast<const EndCommand&>(command), place));
  if (!was_ongoing || kept->ongoing || !kept->decided.back().commit) return {};
  const Transaction& committed = kept->decided.back().transaction;
  pending_.Add({command.coordinator.value(), place.term, place.index}, command.date_ms,
               {committed.number, Crc32c(id), committed.participants});
  return {};
}

Status TransactionTable::Do(const bucket::AdvanceWatermark& command, TransactionNumber) {
  if (!pending_.is_unused()) pending_.Advance(command);
  return {};
}

Status TransactionTable::Do(const AbortCommand& command, TransactionNumber) {
  return Change(command.subject, [&](KeptId& kept) -> Status {
    if (!kept.ongoing || kept.ongoing->number != command.number) {
      return Error{ErrorCode::kInvalidTransactionState, "the transaction has ended meanwhile"};
    }
    return RaiseEpoch(kept, command.subject, Ending::kAbortedByOthers);
  });
}

Status TransactionTable::Do(const CompleteCommand& command, TransactionNumber) {
  for (const CompleteCommand::Completed& completed : command.ids) {
    const auto found = ids_.find(completed.transactional_id);
    if (found == ids_.end()) continue;
    shares_.Remove(found->second.owner, SizeOf(found->first, found->second));
    Complete(found->second, completed.through);
    shares_.Add(found->second.owner, SizeOf(found->first, found->second));
  }
  return {};
}

Status TransactionTable::Do(const ExpireCommand& command, TransactionNumber) {
  for (const ExpireCommand::Idle& idle : command.ids) {
    const auto found = ids_.find(idle.transactional_id);
    if (found == ids_.end() || found->second.IsOpen()) continue;
    if (found->second.used_ms != idle.used_ms) continue;
    shares_.Remove(found->second.owner, SizeOf(found->first, found->second));
    ids_.erase(found);
  }
  return {};
}

Status TransactionTable::Do(const DeferCommand& command, TransactionNumber place) {
  for (const DeferCommand::Remaining& remaining : command.ids) {
    const std::string& id = remaining.transactional_id;
    const Decided* known = FindDecided(id, remaining.number);
    if (known == nullptr) continue;
    Decided decided = *known;
    decided.transaction.participants = remaining.participants;
    TRY(Do(CompleteCommand{{{id, remaining.number}}}, place));

    const auto [entry, is_new] = deferred_.try_emplace(id);
    std::vector<Decided>& decisions = entry->second;
    if (!is_new) shares_.Remove({}, SizeOf(id, decisions));
    const auto number_of = [](const Decided& one) { return one.transaction.number; };
    std::erase_if(decisions,
                  [&](const Decided& one) { return number_of(one) == remaining.number; });
    if (!remaining.participants.empty()) decisions.push_back(std::move(decided));
    std::ranges::sort(decisions, {}, number_of);
    if (decisions.empty()) {
      deferred_.erase(entry);
    } else {
      shares_.Add({}, SizeOf(id, decisions));
    }
  }
  return {};
}

/// Raising the epoch would not do: a surviving producer may have any later one.
Status TransactionTable::Do(const FenceCommand& command, TransactionNumber) {
  if (!command.restored_cluster.IsZero()) {
    if (command.restored_cluster == restored_cluster_) return {};
    restored_cluster_ = command.restored_cluster;
  }
  for (auto& [id, kept] : ids_) {
    shares_.Remove(kept.owner, SizeOf(id, kept));
    Decide(kept, WithNextEpoch(kept.producer), /*commit=*/false);
    kept.previous = kept.producer;
    kept.previous_ended = Ending::kReplaced;
    kept.producer.epoch = kFencedEpoch;
    kept.ended_in_epoch = Ending::kNone;
    shares_.Add(kept.owner, SizeOf(id, kept));
  }
  return {};
}

// ---- checkpoints ----

Bytes TransactionTable::Encode() const {
  fields::Writer writer;
  // The oldest version that holds the state, so that older programs can read it where possible.
  uint8_t version = deferred_.empty() ? kStateVersion : kStateVersionWithDeferred;
  if (!restored_cluster_.IsZero()) version = kRestoredStateVersion;
  const quotas::OwnerList owners = quotas::OwnerList::Of(ids_);
  if (owners.NamesAnyUser()) version = kStateVersionWithOwners;
  if (!pending_.is_unused()) version = kStateVersionWithCommits;
  writer(version), writer(ids_.size());
  for (const auto& [id, kept] : ids_) writer(id), writer(kept);
  if (version >= kStateVersionWithDeferred) {
    writer(deferred_.size());
    for (const auto& [id, decisions] : deferred_) writer(id), writer(decisions);
  }
  if (version >= kRestoredStateVersion) writer(restored_cluster_);
  if (version >= kStateVersionWithOwners) writer(owners);
  if (version >= kStateVersionWithCommits) writer(pending_);
  return Bytes(std::move(writer.out));
}

Status TransactionTable::Restore(std::string_view state) {
  std::map<std::string, KeptId> ids;
  std::map<std::string, std::vector<Decided>> deferred;
  Uuid restored_cluster;
  bucket::PendingCommits<CommitDecision> pending;
  if (!state.empty()) {
    fields::Reader reader(state);
    int64_t version = 0;
    reader(version);
    if (version < kStateVersion || version > kStateVersionWithCommits) {
      return Error{ErrorCode::kUnsupportedVersion,
                   "a checkpoint of transactions has format version " + std::to_string(version) +
                       ", which this program does not know; run the version that wrote it"};
    }
    reader(ids);
    if (version >= kStateVersionWithDeferred) reader(deferred);
    if (version >= kRestoredStateVersion) reader(restored_cluster);
    if (version >= kStateVersionWithOwners) {
      quotas::OwnerList owners;
      reader(owners);
      const bool is_needed = owners.NamesAnyUser() || version > kStateVersionWithOwners;
      if (!is_needed || !owners.AssignTo(ids)) reader.Fail();
    }
    if (version >= kStateVersionWithCommits) {
      reader(pending);
      if (pending.is_unused()) reader.Fail();
    }
    if (!reader.AtEnd()) {
      return Error{ErrorCode::kDataCorrupt,
                   "a checkpoint of transactions is damaged; the replica must be repaired from its "
                   "peers"};
    }
  }
  *this = {};
  ids_.merge(ids);
  deferred_.merge(deferred);
  restored_cluster_ = restored_cluster;
  pending_ = std::move(pending);
  for (const auto& [id, kept] : ids_) shares_.Add(kept.owner, SizeOf(id, kept));
  for (const auto& [id, decisions] : deferred_) shares_.Add({}, SizeOf(id, decisions));
  return {};
}

}  // namespace jangada::server::transactions
