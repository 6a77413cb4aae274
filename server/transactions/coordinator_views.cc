// What operators and metrics see of a coordinator.
#include <algorithm>
#include <utility>

#include "server/transactions/coordinator.h"
#include "server/transactions/transactional_id.h"

namespace jangada::server::transactions {
namespace {

/// Of an id of which nothing is open.
TransactionState LastStateOf(const KeptId& kept) {
  const Ending ended =
      kept.ended_in_epoch != Ending::kNone ? kept.ended_in_epoch : kept.previous_ended;
  if (ended == Ending::kCommitted) return TransactionState::kCompleteCommit;
  const bool aborted = ended == Ending::kAborted || ended == Ending::kAbortedByOthers;
  return aborted ? TransactionState::kCompleteAbort : TransactionState::kEmpty;
}

/// The first `most` of them whose topics are not deleted: such a name may be another topic's.
std::vector<TopicPartition> NamesOf(const std::vector<GroupId>& participants,
                                    const ClusterMetadata& metadata, size_t most) {
  std::vector<TopicPartition> names;
  for (const GroupId group : participants) {
    if (names.size() == most) break;
    const PartitionInfo* partition = metadata.FindGroup(group);
    if (partition == nullptr) continue;
    const auto topic = metadata.FindTopicOfGroup(group);
    if (!topic->deleted_at_ms) names.push_back({topic->name, partition->partition});
  }
  std::ranges::sort(names);
  return names;
}

}  // namespace

/// REQUIRES: this replica is the ready leader.
TransactionDescription Coordinator::DescriptionOf(const std::string& transactional_id,
                                                  const KeptId& kept,
                                                  size_t max_participants) const {
  TransactionDescription description{.transactional_id = transactional_id,
                                     .state = LastStateOf(kept),
                                     .producer = kept.producer,
                                     .timeout_ms = kept.timeout_ms};
  description.timeouts_in_a_row =
      timeout_streaks_.CountOf(transactional_id, context_.executor.NowUs());
  const TransactionNumber delivered = markers_->Delivered(transactional_id);
  const auto decided = std::ranges::find_if(
      kept.decided, [delivered](const Decided& one) { return one.transaction.number > delivered; });
  const Transaction* open = nullptr;
  std::vector<GroupId> participants;
  if (decided != kept.decided.end()) {
    open = &decided->transaction;
    participants = markers_->Missing(transactional_id, *decided);
    description.state =
        decided->commit ? TransactionState::kPrepareCommit : TransactionState::kPrepareAbort;
  } else if (kept.ongoing) {
    open = &*kept.ongoing;
    participants = open->participants;
    description.state = TransactionState::kOngoing;
  } else {
    return description;
  }
  description.start_ms = open->start_ms;
  const int64_t seen_us =
      context_.executor.NowUs() - open_since_us_.at(transactional_id).at(open->number);
  description.open_us = open->AgeUs(seen_us, context_.DateMs());
  description.uncounted_us = description.open_us - seen_us;
  description.participant_count = participants.size();
  description.participants = NamesOf(participants, *options_.host->metadata(), max_participants);
  return description;
}

void Coordinator::Describe(const std::string& transactional_id,
                           Callback<Result<TransactionDescription>> done) {
  if (const Status serving = CheckServing(transactional_id); !serving.ok()) {
    return done(serving.error());
  }
  Read(transactional_id,
       [this, transactional_id, done = std::move(done)](const Result<const KeptId*>& kept) mutable {
         if (!kept.ok()) return done(kept.error());
         if (*kept == nullptr) return done(NoSuchTransactionalId());
         done(DescriptionOf(transactional_id, **kept, kMaxParticipants));
       });
}

Result<std::vector<TransactionDescription>> Coordinator::List(
    const ListTransactions& request) const {
  TRY(replica_.CheckReadyLeader());
  std::vector<TransactionDescription> listed;
  if (request.include_ended) {
    for (const auto& [id, kept] : table_.ids()) {
      listed.push_back(DescriptionOf(id, kept, request.max_participants));
    }
    return listed;
  }
  for (const auto& [id, since_us] : open_since_us_) {
    TransactionDescription one = DescriptionOf(id, *table_.Find(id), request.max_participants);
    if (one.start_ms >= 0) listed.push_back(std::move(one));
  }
  if (!request.include_timed_out) return listed;
  for (const std::string& id : timeout_streaks_.Ids(context_.executor.NowUs())) {
    const KeptId* kept = table_.Find(id);
    if (kept == nullptr) continue;
    TransactionDescription one = DescriptionOf(id, *kept, request.max_participants);
    if (one.start_ms < 0) listed.push_back(std::move(one));
  }
  return listed;
}

ReplicaCounters Coordinator::counters() const {
  ReplicaCounters counters = replica_.counters();
  counters.Add(decisions_);
  return counters;
}

ReplicaVitals Coordinator::vitals() const {
  ReplicaVitals vitals = replica_.vitals();
  if (!vitals.leads) return vitals;
  vitals.transactional_ids = table_.ids().size();
  vitals.open_transactions = open_since_us_.size();
  vitals.oldest_transaction_us = oldest_open_us_;
  return vitals;
}

}  // namespace jangada::server::transactions
