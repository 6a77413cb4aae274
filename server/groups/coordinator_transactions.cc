// Offsets in transactions (KIP-447): a shard of groups is a participant as a partition is. Its
// offsets are staged until the marker comes, and who needs a stable one waits for that.
#include <algorithm>
#include <utility>

#include "server/groups/coordinator.h"

namespace jangada::server::groups {
namespace {

/// Beyond, a read is answered at once, with its unstable offsets.
constexpr size_t kMaxStableReads = 1'000;

bool HasUnstable(const FetchedOffsets& fetched) {
  return std::ranges::any_of(fetched.offsets, &CommittedOffset::unstable);
}

}  // namespace

Participant::Options Coordinator::ParticipantOptionsOf(const CoordinatorOptions& options) {
  return {.group = options.replica.group,
          .calls = options.transaction_calls,
          .encode_begin = [](const BeginTransaction& begun) { return EncodeCommand(begun); },
          .encode_end =
              [](const storage::Marker& marker) {
                if (marker.stamp.is_set()) {
                  return EncodeCommand(
                      StampedEndCommand{marker.producer_id, marker.stamp, marker.timestamp_ms});
                }
                return EncodeCommand(EndTransactionCommand{marker.producer_id, marker.commit});
              },
          .end_type = raft::EntryType::kCommand};
}

// ---- staging ----

/// Kafka's rules: clients before KIP-447 name no member, and a member that has joined the present
/// generation need not wait for its assignment.
GroupError Coordinator::CheckStager(const CommitOffsets& request) {
  const GroupMembership& member = request.member;
  if (member.generation < 0 && member.member_id.empty()) return GroupError::kNone;
  const GroupError error = CheckCommitter(request);
  if (error == GroupError::kStaleEpoch) return GroupError::kIllegalGeneration;  // producers know it
  if (error != GroupError::kNone && error != GroupError::kRebalanceInProgress) return error;
  // A producer aborts after this error. It would repeat an offset that is refused for its topic.
  const ClusterMetadataPtr metadata = options_.metadata();
  const bool is_replaced = std::ranges::any_of(request.offsets, [&](const OffsetToCommit& offset) {
    return HoldsReplacedTopic(member, offset.where, *metadata);
  });
  return is_replaced ? GroupError::kIllegalGeneration : GroupError::kNone;
}

void Coordinator::Stage(StageOffsets request, Callback<Result<OffsetErrors>> done) {
  const ClusterMetadataPtr metadata = options_.metadata();
  GroupError error = CheckGroup(request.commit.member.group);
  if (error == GroupError::kNone && metadata->version < state_.metadata_version()) {
    error = GroupError::kLoading;
  }
  if (error == GroupError::kNone &&
      !HasRoomToStage(OwnerOf(request.commit.member.group, request.commit.owner))) {
    error = GroupError::kNotAvailable;
  }
  if (error != GroupError::kNone) return done(OffsetErrors{.error = error, .each = {}});

  const TransactionClaim claim{.transactional_id = request.transaction.transactional_id,
                               .producer = request.producer,
                               .adds = request.transaction.adds};
  if (!participant_.IsOpen(claim)) {
    return participant_.Join(claim, [this, request = std::move(request),
                                     done = std::move(done)](const Status& joined) mutable {
      if (joined.ok()) return Stage(std::move(request), std::move(done));
      if (joined.error().code != ErrorCode::kNotLeader) return done(joined.error());
      done(OffsetErrors{.error = GroupError::kNotCoordinator, .each = {}});
    });
  }
  // Only now: the group may have rebalanced while the coordinator was asked.
  error = CheckStager(request.commit);
  if (error != GroupError::kNone) return done(OffsetErrors{.error = error, .each = {}});
  WriteOffsets(std::move(request.commit), request.producer.producer_id,
               [done = std::move(done)](OffsetErrors answer) mutable { done(std::move(answer)); });
}

// ---- stable reads ----

void Coordinator::ReadWhenStable(FetchOffsets request, Callback<FetchedOffsets> done) {
  FetchedOffsets answer = Read(request);
  const int64_t wait_us = request.wait_for_stable_us.value_or(0);
  if (wait_us <= 0 || !HasUnstable(answer) || stable_reads_.size() >= kMaxStableReads ||
      !replica_.IsReadyLeader()) {
    return done(std::move(answer));
  }
  const uint64_t id = ++last_stable_read_;
  const Executor::TimerId timer = context_.executor.After(
      wait_us, [this, id] { AnswerStableRead(id, Read(stable_reads_.at(id).request)); });
  stable_reads_.emplace(id, StableRead{std::move(request), std::move(done), timer});
}

void Coordinator::AnswerStableReads() {
  std::vector<std::pair<uint64_t, FetchedOffsets>> stable;
  for (const auto& [id, read] : stable_reads_) {
    FetchedOffsets answer = Read(read.request);
    if (!HasUnstable(answer)) stable.emplace_back(id, std::move(answer));
  }
  for (auto& [id, answer] : stable) AnswerStableRead(id, std::move(answer));
}

void Coordinator::AnswerStableRead(uint64_t id, FetchedOffsets answer) {
  StableRead read = std::move(stable_reads_.extract(id).mapped());
  context_.executor.Cancel(read.timer);
  read.done(std::move(answer));
}

}  // namespace jangada::server::groups
