#include "server/partition/bucket/restorer.h"

#include <algorithm>
#include <functional>
#include <iterator>
#include <limits>
#include <utility>

#include "base/log.h"
#include "base/posted_to.h"
#include "server/bucket/block.h"
#include "server/bucket/bucket.h"
#include "server/bucket/keys.h"
#include "server/partition/bucket/committed_batches.h"
#include "server/partition/holes.h"
#include "storage/record_batch/blank.h"
#include "storage/record_batch/layout.h"
#include "storage/record_batch/marker.h"
#include "storage/record_batch/record_batch.h"

namespace jangada::server {
namespace {

constexpr size_t kDownloadBytes = 1 << 20;
/// Appended before their commit is awaited.
constexpr size_t kBatchesAtOnce = 2'048;
constexpr int64_t kThrottledPauseUs = 20'000;

}  // namespace

Result<queues::QueueStates> PartitionBackup::DecodeQueues() const {
  if (queue_states.empty()) return queues::QueueStates();
  std::optional<queues::QueueStates> states =
      queues::QueueStates::Decode(queue_states, std::numeric_limits<int64_t>::max());
  if (states) return *std::move(states);
  return Error{ErrorCode::kDataCorrupt,
               "the state of a partition's queues in the backup cannot be decoded"};
}

std::optional<int64_t> PartitionBackup::FirstDroppedInChunks() const {
  if (dropped.empty()) return std::nullopt;
  const int64_t first = std::max(
      log_start_offset,
      std::ranges::min(dropped, {}, &storage::AbortedTransaction::first_offset).first_offset);
  const std::vector<bucket::Extent>& extents = chunks.index().extents;
  if (extents.empty() || first >= extents.back().end_offset) return std::nullopt;
  return first;
}

Restorer::~Restorer() {
  if (done_) End(Error{ErrorCode::kNotLeader, "the partition's leader has changed"});
}

const RestoreState& Restorer::restore() const {
  const std::optional<RestoreState>& restore = state_->restore;
  CHECK(restore.has_value());
  return *restore;
}

void Restorer::Begin(std::shared_ptr<const PartitionBackup> backup, Callback<Status> done) {
  CHECK(!is_busy());
  backup_ = std::move(backup);
  state_ = core_.options().bucket->backup();
  kept_ = backup_->chunks;
  done_ = std::move(done);
  queued_.clear();
  queued_to_ = replica_.next_offset();
}

/// In a later turn, so that the caller's next call finds no step of this one on the stack.
void Restorer::End(const Status& status) {
  PostedTo(core_.executor(), std::exchange(done_, nullptr))(status);
}

// ---- appending ----

void Restorer::QueueHoleTo(int64_t offset) {
  const bool ends_log =
      offset == backup_->end_offset && offset > std::max(queued_to_, LocalStart());
  const int64_t empty_to = ends_log ? offset - 1 : offset;
  while (queued_to_ < empty_to) {
    const int32_t count = OffsetsOfHoleEntry(empty_to - queued_to_);
    queued_.push_back({.record_count = count, .payload = storage::EmptyBatch(count)});
    queued_to_ += count;
  }
  if (!ends_log) return;
  queued_.push_back(EndOfHole(core_.context().DateMs()));
  queued_to_ = offset;
}

void Restorer::QueueBatch(const raft::Entry& batch) {
  if (batch.base_offset < queued_to_) return;
  QueueHoleTo(batch.base_offset);
  queued_.push_back(batch);
  queued_to_ = bucket::EndOf(batch);
}

void Restorer::AppendQueued(const Next& next) {
  if (queued_.empty()) return next();
  const auto under_way = std::make_shared<size_t>(0);
  const auto on_applied = [this, under_way, next](const Result<Proposed>& applied) {
    if (*under_way == 0) return;  // an earlier batch has failed
    *under_way = applied.ok() ? *under_way - 1 : 0;
    if (*under_way == 0) applied.ok() ? AppendQueued(next) : next(applied.error());
  };
  Status refused;
  while (!queued_.empty() && *under_way < kBatchesAtOnce && refused.ok()) {
    const raft::Entry& batch = queued_.front();
    refused = core_.context().store.usage().accepts_produce
                  ? replica_.TryAppend(raft::EntryType::kRecords, batch.payload, batch.record_count,
                                       lifetime_.Guard(on_applied))
                  : Error{ErrorCode::kDiskFull, "the disk is full; give the node more space"};
    if (!refused.ok()) break;
    ++*under_way;
    queued_.pop_front();
  }
  if (*under_way > 0) return;
  if (refused.error().code != ErrorCode::kThrottled) return next(refused);
  retry_timer_.Start(kThrottledPauseUs, [this, next] { AppendQueued(next); });
}

// ---- chunks ----

bool Restorer::MustDownload(const PartitionBackup& backup) const {
  const bucket::ChunkIndex& index = backup.chunks.index();
  return !index.extents.empty() && replica_.next_offset() < index.end_offset &&
         (core_.options().restores_locally || backup.FirstDroppedInChunks());
}

void Restorer::Download(std::shared_ptr<const PartitionBackup> backup, Callback<Status> done) {
  Begin(std::move(backup), std::move(done));
  Steps()
      .While(lifetime_.watch())
      .Then(std::bind_front(&Restorer::FindKeptChunks, this))
      .Run([this](const Status& status) {
        if (!status.ok()) return End(status);
        // The hole stands in for the kept chunks. Without any, the log may start within a batch,
        // and a hole up to its start would take the place of that batch.
        if (LocalStart() > backup_->log_start_offset) QueueHoleTo(LocalStart());
        DownloadNext();
      });
}

/// A chunk calls dropped records committed. So it must leave the index, or they would return with
/// tiering or with the next restore. The leader uploads the rest again.
void Restorer::FindKeptChunks(const Next& next) {
  const std::optional<int64_t> first_dropped = backup_->FirstDroppedInChunks();
  if (!first_dropped) return next();
  auto on_found = [this, next](Result<bucket::IndexCut> cut) {
    if (!cut.ok()) return next(cut.error());
    if (!cut->damage.ok() && !restore().skips_damaged) return next(cut->damage);
    kept_.Truncate(std::move(cut->kept), cut->first_removed, backup_->log_start_offset);
    next();
  };
  core_.options().bucket->reader().FindCut(Remote(), *first_dropped, core_.executor(),
                                           lifetime_.Guard(std::move(on_found)));
}

int64_t Restorer::LocalStart() const {
  return core_.options().restores_locally ? backup_->log_start_offset : kept_.index().end_offset;
}

bucket::RemoteLogPtr Restorer::Remote() const {
  return std::make_shared<const bucket::RemoteLog>(bucket::RemoteLog{
      bucket::PartitionFolder(state_->id, core_.options().topic_id, core_.where().partition),
      backup_->chunks.index().extents});
}

void Restorer::DownloadNext() {
  if (!MustDownload(*backup_)) return End({});
  Steps()
      .Then(std::bind_front(&Restorer::ReadChunk, this))
      .Then(std::bind_front(&Restorer::AppendQueued, this))
      .Run([this](const Status& status) { status.ok() ? DownloadNext() : End(status); });
}

/// Queues the next part of a chunk.
void Restorer::ReadChunk(const Next& next) {
  auto on_read = [this, next](Result<bucket::RemoteRecords> read) {
    if (!read.ok()) return QueueChunk(read.error(), 0, next);
    const int64_t end_offset = read->entries.empty() ? backup_->chunks.index().end_offset
                                                     : bucket::EndOf(read->entries.back());
    std::ranges::copy_if(backup_->dropped, std::back_inserter(read->aborted), [&](const auto& one) {
      return one.first_offset < end_offset && one.marker_offset >= queued_to_;
    });
    RunAside(
        core_.options().workers, CallerKeyOf("restore"), core_.executor(),
        [records = *std::move(read)] { return CommittedBatches(records); },
        lifetime_.Guard([this, end_offset, next](const Result<std::vector<raft::Entry>>& batches) {
          QueueChunk(batches, end_offset, next);
        }));
  };
  core_.options().bucket->reader().Read(Remote(), std::max(queued_to_, backup_->log_start_offset),
                                        kDownloadBytes, bucket::ChunkReader::kNoDeadline,
                                        core_.executor(), lifetime_.Guard(std::move(on_read)));
}

void Restorer::QueueChunk(const Result<std::vector<raft::Entry>>& batches, int64_t end_offset,
                          const Next& next) {
  if (!batches.ok()) {
    const bool is_damage = batches.error().code == ErrorCode::kDataCorrupt;
    return is_damage && restore().skips_damaged ? SkipChunk(next) : next(batches.error());
  }
  for (const raft::Entry& batch : *batches) QueueBatch(batch);
  QueueHoleTo(end_offset);
  next();
}

void Restorer::SkipChunk(const Next& next) {
  const int64_t from = std::max(queued_to_, backup_->log_start_offset);
  auto on_found = [this, from, next](const Result<std::optional<bucket::Extent>>& found) {
    if (!found.ok() && found.error().code != ErrorCode::kDataCorrupt) return next(found.error());
    // Without the page that names the chunk, all of that page is lost.
    const std::vector<bucket::Extent>& extents = backup_->chunks.index().extents;
    const auto page = std::ranges::upper_bound(extents, from, {}, &bucket::Extent::end_offset);
    const int64_t end = (found.ok() ? *found : std::nullopt).value_or(*page).end_offset;
    log::Warn("the restore gives up damaged records topic={} partition={} from={} to={}",
              core_.where().topic, core_.where().partition, from, end);
    QueueHoleTo(end);
    next();
  };
  core_.options().bucket->reader().FindChunk(Remote(), from, nullptr, core_.executor(),
                                             lifetime_.Guard(std::move(on_found)));
}

// ---- tails ----

void Restorer::Replay(std::shared_ptr<const PartitionBackup> backup,
                      const std::vector<raft::Entry>& batches, Callback<Status> done) {
  Begin(std::move(backup), std::move(done));
  const int64_t start = backup_->chunks.index().end_offset;
  for (const raft::Entry& batch : batches) {
    if (bucket::EndOf(batch) <= start || bucket::EndOf(batch) > backup_->end_offset) continue;
    if (batch.base_offset > std::max(start, queued_to_) && !SkipTo(batch.base_offset)) break;
    QueueBatch(AbortedIfDropped(batch));
  }
  Steps()
      .Then(std::bind_front(&Restorer::AppendQueued, this))
      .Run(std::bind_front(&Restorer::End, this));
}

/// The hole may have held the end of any transaction that is open, and its producer's next marker
/// would then decide for it. So their aborts take the hole's first offsets.
bool Restorer::SkipTo(int64_t offset) {
  if (!restore().skips_damaged || !queued_.empty()) return false;
  const int64_t from = std::max(queued_to_, backup_->chunks.index().end_offset);
  const std::vector<raft::Entry> aborts = AbortsOfOpenTransactions();
  if (std::ssize(aborts) > offset - queued_to_) return false;
  log::Warn("the restore gives up damaged records topic={} partition={} from={} to={}",
            core_.where().topic, core_.where().partition, from, offset);
  queued_.assign(aborts.begin(), aborts.end());
  queued_to_ += std::ssize(aborts);
  return true;
}

raft::Entry Restorer::AbortedIfDropped(raft::Entry batch) const {
  if (!std::ranges::binary_search(backup_->dropped, batch.base_offset, {},
                                  &storage::AbortedTransaction::marker_offset)) {
    return batch;
  }
  if (std::optional<storage::Marker> marker = storage::DecodeMarker(batch.payload.view())) {
    marker->commit = false;
    marker->stamp = {};
    batch.payload = storage::EncodeMarker(*marker);
  }
  return batch;
}

// ---- the end ----

void Restorer::Finish(std::shared_ptr<const PartitionBackup> backup, Callback<Status> done) {
  Begin(std::move(backup), std::move(done));
  const int64_t reached = std::max(queued_to_, backup_->chunks.index().end_offset);
  if (reached < backup_->end_offset && !backup_->ends_with_hole && !restore().skips_damaged) {
    return End(Error{ErrorCode::kDataCorrupt, "a tail in the bucket is missing or damaged"});
  }
  Steps()
      .While(lifetime_.watch())
      .Then(std::bind_front(&Restorer::FindKeptChunks, this))
      .Then([this](const Next& next) {
        QueueHoleTo(backup_->end_offset);
        next();
      })
      .Then(std::bind_front(&Restorer::AppendQueued, this))
      .Then(std::bind_front(&Restorer::AbortOpenTransactions, this))
      .Then(std::bind_front(&Restorer::RepeatCleaning, this))
      .Run([this](const Status& status) { status.ok() ? ProposeEnd() : End(status); });
}

std::vector<raft::Entry> Restorer::AbortsOfOpenTransactions() const {
  std::vector<raft::Entry> aborts;
  OpenTransactions open = core_.state().transactions();
  while (const OpenTransaction* oldest = open.Oldest()) {
    storage::Marker abort{.producer_id = oldest->begun.producer.producer_id,
                          .epoch = oldest->begun.producer.epoch,
                          .timestamp_ms = core_.context().DateMs(),
                          .first_offset = oldest->first_offset};
    open.End(abort.producer_id);
    abort.stable_offset = open.StableOffset(replica_.next_offset() + std::ssize(aborts) + 1);
    aborts.push_back({.record_count = 1, .payload = storage::EncodeMarker(abort)});
  }
  return aborts;
}

void Restorer::AbortOpenTransactions(const Next& next) {
  std::ranges::copy(AbortsOfOpenTransactions(), std::back_inserter(queued_));
  AppendQueued(next);
}

/// The chunks may hold records that compaction had removed.
void Restorer::RepeatCleaning(const Next& next) {
  if (!core_.options().restores_locally || backup_->clean_point <= backup_->log_start_offset) {
    return next();
  }
  replica_.Append(raft::EntryType::kCommand,
                  EncodeCommand(CompactCommand{.clean_point = backup_->clean_point}), 0,
                  next.DroppingValue());
}

void Restorer::ProposeEnd() {
  Result<queues::QueueStates> former = backup_->DecodeQueues();
  if (!former.ok()) {
    if (!restore().skips_damaged) return End(former.error());
    log::Warn("the restore gives up the state of queues topic={} partition={}", core_.where().topic,
              core_.where().partition);
    former = queues::QueueStates();
  }
  const queues::QueueStates queues =
      former->Restored([this](uint64_t id) { return restore().QueueIdOf(id); },
                       {backup_->log_start_offset, backup_->end_offset});
  // A chunk that was given up must leave the backup, so the downloaded log is uploaded again.
  const bool keeps_chunks = !core_.options().restores_locally || !restore().skips_damaged;
  const bucket::BucketState chunks =
      keeps_chunks ? kept_ : bucket::BucketState::Unused(backup_->log_start_offset);
  const bucket::BucketCommand end{.kind = bucket::BucketCommand::Kind::kEndRestore,
                                  .offset = backup_->log_start_offset,
                                  .chunks = chunks.Encode(),
                                  .queues = queues.Encode(),
                                  .is_local = core_.options().restores_locally};
  // Applying it destroys this restorer.
  replica_.Append(raft::EntryType::kCommand, EncodeCommand(end), 0,
                  [done = PostedTo(core_.executor(), std::exchange(done_, nullptr))](
                      const Result<Proposed>& applied) mutable { done(WithoutValue(applied)); });
}

}  // namespace jangada::server
