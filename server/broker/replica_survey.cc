#include "server/broker/replica_survey.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "server/groups/coordinator_state.h"
#include "server/replication/checkpoint_state.h"

namespace jangada::server {
namespace {

void SetMembers(const raft::Membership& members, SurveyedReplica* replica) {
  replica->voters = members.voters;
  replica->outgoing = members.outgoing;
  replica->learners = members.learners;
}

}  // namespace

void ReplicaSurvey::Add(ReplicaSurvey other) {
  std::move(other.replicas.begin(), other.replicas.end(), std::back_inserter(replicas));
  for (const auto& [where, offset] : other.committed) {
    int64_t& highest = committed[where];
    highest = std::max(highest, offset);
  }
}

void ReplicaSurvey::AddCommitted(const groups::CoordinatorState& state) {
  for (const auto& [id, group] : state.groups()) {
    for (const auto& [topic, offsets] : group.topics) {
      for (const auto& [partition, record] : offsets.partitions) {
        int64_t& highest = committed[{topic, partition}];
        highest = std::max(highest, record.offset);
      }
    }
  }
}

SurveyedReplica SurveyOf(GroupId group, const Replica& replica) {
  const raft::RaftStatus status = replica.status();
  SurveyedReplica survey{
      .group = group,
      .last = {status.last.index, status.last.term},
      .term = status.term,
      .leads = status.role == raft::Role::kLeader,
      .damaged = status.repairing,
      .is_unready = status.role == raft::Role::kLeader && !replica.IsReadyLeader(),
      .awaits_cleaning = replica.cleaning().pending_us() > 0,
      .applied = replica.applied(),
      .end_offset = replica.log_end_offset()};
  SetMembers(status.membership.membership, &survey);
  return survey;
}

SurveyedReplica SurveyOf(const storage::GroupState& state) {
  SurveyedReplica survey{.group = state.group,
                         .last = {state.last.index, state.last.term},
                         .term = state.hard_state.term,
                         .damaged = state.damaged,
                         .end_offset = state.end_offset};
  if (state.checkpoint) {
    survey.log_start_offset = state.checkpoint->log_start_offset;
    survey.high_watermark = state.checkpoint->next_offset;
    SetMembers(state.checkpoint->meta.membership.membership, &survey);
  }
  if (!state.memberships.empty()) SetMembers(state.memberships.back().membership, &survey);
  return survey;
}

void AddDamage(const storage::DamageTable& damage, SurveyedReplica* replica) {
  constexpr size_t kMaxEntries = 10'000;
  if (damage.empty()) return;
  replica->damaged_entries = damage.CountOf(replica->group);
  raft::Index last = 0;
  for (const storage::DamagedEntry& entry :
       damage.Lost(replica->group, replica->log_start_offset, kMaxEntries)) {
    const raft::IndexRange hole = entry.indices_of_hole();
    const bool is_batch = entry.is_batch();
    const bool joins = hole.first <= last + 1 && !replica->lost.empty() &&
                       replica->lost.back().only_batches == is_batch;
    last = std::max(last, hole.last);
    if (!joins) {
      replica->lost.push_back({.base_offset = entry.base_offset,
                               .only_batches = is_batch,
                               .first_index = is_batch ? 0 : hole.first});
    }
    LostRange& range = replica->lost.back();
    range.end_offset = std::max(range.end_offset, entry.end_offset);
    if (is_batch) continue;
    range.last_index = last;
    range.stops_replica = last > replica->applied;
  }
}

}  // namespace jangada::server
