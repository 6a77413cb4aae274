#include "server/backup/tail_collector.h"

#include <algorithm>
#include <utility>

#include "base/crc32c.h"
#include "base/for_each.h"
#include "server/partition/bucket/bucket_leader.h"

namespace jangada::server::backup {
namespace {

constexpr size_t kReadBytes = 1 << 20;

}  // namespace

BucketLeader* TailCollector::LeaderOf(const Led& led) const {
  Partition* partition = host_.FindPartition(led.group);
  BucketLeader* leader = partition == nullptr ? nullptr : partition->bucket_leader();
  return leader != nullptr && leader->term == led.term ? leader : nullptr;
}

void TailCollector::Collect(const TailRequest& request, Callback<ShardTail> done) {
  if (request.repeats_all) {
    offsets_.clear();
    commits_.ForgetTails();
  }
  request_ = request;
  led_.clear();
  bytes_ = 0;
  has_more_ = false;
  std::vector<Led> readers;
  for (const GroupId group : host_.Groups()) {
    Partition* partition = host_.FindPartition(group);
    BucketLeader* leader = partition == nullptr ? nullptr : partition->bucket_leader();
    if (leader == nullptr) continue;
    led_.push_back({group, leader->term});
    if (request.repeats_all) leader->tails.ForgetTails();
    leader->tails.BeginTail(request.backup.generation, request.date_ms);
    leader->uploader.OnRound(request.backup);
    leader->trimmer.OnRound();
    if (leader->tails.HasRecords()) readers.push_back(led_.back());
  }
  std::ranges::rotate(readers, std::ranges::lower_bound(readers, first_reader_, {}, &Led::group));
  const size_t count = readers.size();
  ForEach(
      host_.shard(), count, request.reads_at_once,
      [this, readers = std::move(readers)](size_t i, Callback<Status> read) {
        ReadRecords(readers[i], std::move(read));
      },
      [this, done = std::move(done)](const Status&) mutable {
        ShardTail tail{.record_bytes = bytes_, .has_more = has_more_};
        AddPartitions(&tail);
        AddCoordinators(&tail);
        AddDecisions(&tail);
        const ClusterMetadataPtr metadata = metadata_.Get();
        commits_.Write(host_, {*metadata, request_.date_ms, request_.report_bytes}, &tail.commits);
        done(std::move(tail));
      });
}

void TailCollector::ReadRecords(const Led& led, Callback<Status> done) {
  BucketLeader* leader = LeaderOf(led);
  if (leader == nullptr || !leader->tails.HasRecords()) return done({});
  if (bytes_ >= request_.max_bytes) {
    if (!std::exchange(has_more_, true)) first_reader_ = led.group;
    return done({});
  }
  leader->tails.ReadRecords(std::min(kReadBytes, request_.max_bytes - bytes_),
                            [this, led, done = std::move(done)](size_t bytes) mutable {
                              bytes_ += bytes;
                              bytes == 0 ? done({}) : ReadRecords(led, std::move(done));
                            });
}

void TailCollector::AddPartitions(ShardTail* tail) const {
  for (const Led& led : led_) {
    BucketLeader* leader = LeaderOf(led);
    if (leader == nullptr) continue;
    if (std::optional<TailNote> note = leader->tails.TakeNote(request_.backup.erase_ms)) {
      TailDirectory::PartitionNote* to = tail->notes.add_partitions();
      to->set_group(led.group.value());
      to->set_term(led.term);
      to->set_log_start_offset(note->log_start_offset);
      to->set_empty_at(note->empty_at);
      to->set_clean_point(note->clean_point);
      if (note->stable_offset) to->set_stable_offset(*note->stable_offset);
      to->set_chunks(std::move(note->chunks));
      to->set_queues(std::move(note->queues));
      to->set_queues_patch(std::move(note->queues_patch));
      if (!note->block.empty()) {
        TailDirectory::Piece* piece = to->mutable_piece();
        piece->set_bytes(static_cast<int64_t>(note->block.size()));
        piece->set_crc(Crc32c(note->block));
        piece->set_base_offset(note->base_offset);
        piece->set_end_offset(note->end_offset);
        tail->pieces.emplace_back(std::move(note->block));
      }
    }
    const TailClaim claim = leader->tails.Claim(request_.backup.erase_ms);
    tail->claims.push_back({led.group, led.term, claim.complete_ms});
    tail->needs_from_ms = std::min(tail->needs_from_ms, claim.needs_from_ms);
    tail->has_erased = tail->has_erased && claim.has_erased;
    if (claim.complete_ms == 0) continue;
    v1::bucket::CommitReport::Partition* end = tail->commits.report.add_partitions();
    end->set_group(led.group.value());
    end->set_end_offset(claim.end_offset);
    end->set_stable_offset(
        host_.FindPartition(led.group)->core().state().transactions().StableOffset(
            claim.end_offset));
    end->set_complete_ms(claim.complete_ms);
  }
  tail->partition_claims = tail->claims.size();
}

void TailCollector::AddCoordinators(ShardTail* tail) {
  const std::optional<RestoreState>& restore = request_.backup.restore;
  if (restore && !restore->has_offsets) return;
  const int64_t erase_ms = request_.backup.erase_ms;
  const int64_t repeat_before_ms = std::max(request_.date_ms - bucket_.config().chunk_age_ms,
                                            erase_ms <= request_.date_ms ? erase_ms : 0);
  std::map<GroupId, OffsetNotes> before = std::exchange(offsets_, {});
  for (const GroupId group : host_.Groups()) {
    const groups::Coordinator* coordinator = host_.FindCoordinator(group);
    if (coordinator == nullptr || !coordinator->replica().IsReadyLeader()) continue;
    OffsetNotes& notes = offsets_[group] = std::move(before[group]);
    notes.Write(group, *coordinator, request_.date_ms, repeat_before_ms, &tail->notes);
    tail->claims.push_back({group, coordinator->replica().status().term, request_.date_ms});
    tail->needs_from_ms = std::min(tail->needs_from_ms, notes.needs_from_ms());
  }
}

/// During a pause of this node another leader may have acknowledged commits.
void TailCollector::AddDecisions(ShardTail* tail) const {
  for (const GroupId group : host_.Groups()) {
    if (host_.FindTransactions(group) == nullptr) continue;
    const Replica& replica = host_.Find(group)->replica();
    if (!replica.IsReadyLeader()) continue;
    TailDirectory::Decisions* decisions = tail->notes.add_decisions();
    decisions->set_group(group.value());
    decisions->set_behind_ms(replica.RecentPauseUs() / 1000);
  }
}

}  // namespace jangada::server::backup
