#include "server/partition/bucket/uploader.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "base/log.h"
#include "base/steps.h"
#include "server/bucket/bucket.h"
#include "server/partition/bucket/tiered_log.h"

namespace jangada::server {
namespace {

using bucket::BucketCommand;

constexpr int64_t kHourMs = 3'600'000;

/// The part of `bytes` that falls to `part` of `whole` offsets.
int64_t ShareOf(int64_t bytes, int64_t part, int64_t whole) {
  if (part <= 0 || whole <= 0) return 0;
  const double share = std::min(static_cast<double>(part) / static_cast<double>(whole), 1.0);
  return static_cast<int64_t>(static_cast<double>(bytes) * share);
}

bool HasCleaned(const storage::CleanedMark& mark, int64_t clean_point, int64_t delete_horizon) {
  return mark.clean_point >= clean_point &&
         (mark.first_expiring < 0 || mark.first_expiring >= delete_horizon);
}

}  // namespace

Uploader::Uploader(const PartitionCore& core)
    : core_(core), pending_since_us_(core.executor().NowUs()) {
  const int64_t end = state_.high_watermark();
  pending_bytes_ = ShareOf(core_.context().store.LogBytes(core_.group()).value_or(0),
                           end - chunks_.index().end_offset, end - state_.local_start_offset());
}

Uploader::~Uploader() {
  for (Waiting& waiting : waiting_) {
    waiting.done(Error{ErrorCode::kNotLeader, "the partition's leader has changed; try again"});
  }
}

// ---- events ----

void Uploader::OnBatchApplied(size_t bytes) {
  if (pending_bytes_ == 0) pending_since_us_ = core_.executor().NowUs();
  pending_bytes_ += static_cast<int64_t>(bytes);
  if (!busy_.is_set() && pending_bytes_ >= bucket_.config().chunk_bytes && Writes() &&
      !chunks_.rewrite() && StableBytes() >= bucket_.config().chunk_bytes) {
    UploadNext();
  }
}

void Uploader::OnRound(const BackupState& backup) {
  is_paused_ = false;
  // An operator has asked to upload again. MustForget does that for a log that is all on the disks.
  if (std::exchange(first_generation_, backup.first_generation) != backup.first_generation &&
      state_.has_remote_records()) {
    OnChunkLost(state_.local_start_offset(), {first_generation_, 0, 0});
  }
  const int64_t erase_ms = IsInTheFuture(backup.erase_ms) ? 0 : backup.erase_ms;
  // Tails hold records too, and go once chunks have taken those.
  if (std::exchange(erase_ms_, erase_ms) != erase_ms && backup.erased_ms < erase_ms) {
    wanted_offset_ = state_.high_watermark();
  }
  if (chunks_.index().end_offset >= state_.high_watermark()) pending_bytes_ = 0;
  StartDueTask();
}

void Uploader::NotePending(int64_t bytes) { pending_bytes_ = std::max(pending_bytes_, bytes); }

void Uploader::OnChunkLost(int64_t offset, const bucket::IndexVersion& version) {
  offset = std::max(offset, state_.log_start_offset());
  if (state_.IsRemote(offset)) return;
  if (!lost_ || offset <= lost_->offset) lost_ = {offset, version};
}

void Uploader::AwaitChunks(int64_t offset, Callback<Status> done) {
  if (offset <= cleaning_limit()) return done({});
  if (!Writes()) {
    return done(Error{ErrorCode::kUnavailable,
                      "compaction waits for the bucket; see `jangada bucket status`"});
  }
  waiting_.push_back({offset, std::move(done)});
  StartDueTask();
}

// ---- what is due ----

bool Uploader::Writes() const {
  return !is_paused_ && core_.config().uploads && bucket_.ownership() == bucket::Ownership::kOwner;
}

int64_t Uploader::cleaning_limit() const {
  if (!core_.config().uploads || bucket_.ownership() == bucket::Ownership::kReader) {
    return std::numeric_limits<int64_t>::max();
  }
  return chunks_.growing().end_offset;
}

int64_t Uploader::FirstPendingOffset() const {
  int64_t first = std::numeric_limits<int64_t>::max();
  if (!core_.config().uploads || bucket_.ownership() == bucket::Ownership::kReader) return first;
  for (const auto& commit : state_.pending().commits()) {
    if (commit.part.first_offset >= 0) first = std::min(first, commit.part.first_offset);
  }
  return first;
}

bool Uploader::holds_up_compaction() const {
  return core_.config().compacts && !problem_.empty() &&
         cleaning_limit() < state_.last_stable_offset();
}

int64_t Uploader::StableBytes() const {
  const int64_t from = chunks_.index().end_offset;
  return ShareOf(pending_bytes_, state_.last_stable_offset() - from,
                 state_.high_watermark() - from);
}

bool Uploader::is_streaming() const {
  const int64_t least = bucket_.min_chunk_bytes();
  return !chunks_.rewrite() && StableBytes() >= least && pending_bytes_ - StableBytes() < least;
}

bool Uploader::HoldsTrimmedRecords() const {
  return chunks_.index().first_held < state_.log_start_offset();
}

bool Uploader::HasErased(int64_t date_ms) const {
  const bool holds_deleted = state_.ChunksHoldCleanedRecords() || HoldsTrimmedRecords();
  const int64_t erased_ms = chunks_.index().erased_ms;
  return !holds_deleted || (erased_ms >= date_ms && !IsInTheFuture(erased_ms));
}

/// A wrong clock gave such a date. Believing it would put off every erasure until then.
bool Uploader::IsInTheFuture(int64_t date_ms) const {
  return date_ms > core_.context().DateMs() + ClusterClock::kFarMs;
}

/// Half of the bound is left for tails and for delete_delay_ms.
bool Uploader::IsErasureDue() const {
  const int64_t within_ms = bucket_.config().erase_within_hours * kHourMs / 2;
  return !HasErased(std::max(erase_ms_, core_.context().DateMs() - within_ms));
}

bool Uploader::IsChunkDue() const {
  const int64_t end = chunks_.index().end_offset;
  if (end >= state_.last_stable_offset()) return false;
  const TopicConfig& config = core_.config();
  int64_t age_ms = bucket_.config().chunk_age_ms;
  if (config.tiers) age_ms = std::min(age_ms, config.segment_ms);
  if (config.tiers && config.local_retention_ms >= 0) {
    age_ms = std::min(age_ms, config.local_retention_ms);
  }
  // Tails cannot stand for the holes of a cleaned log.
  const bool is_wanted =
      !waiting_.empty() || end < wanted_offset_ || end < state_.compaction().points().clean_point;
  return is_wanted || StableBytes() >= bucket_.min_chunk_bytes() ||
         (core_.executor().NowUs() - pending_since_us_) / 1000 >= age_ms;
}

bool Uploader::IsRewriteDue() const {
  const CleanPoints points = state_.compaction().points();
  if (!state_.ChunksHoldCleanedRecords() || chunks_.index().end_offset < points.clean_point)
    return false;
  if (!HasCleaned(core_.replica().cleaning().mark(), points.clean_point, points.delete_horizon)) {
    return false;
  }
  // Its chunks may now be read in place of the disks, by tiering or after a restore.
  if (!core_.config().compacts) return true;
  if (is_streaming()) return false;
  const int64_t log_bytes = core_.context().store.LogBytes(core_.group()).value_or(0);
  return IsErasureDue() || chunks_.index().Bytes(state_.log_start_offset()) >
                               (2 * log_bytes) + bucket_.min_chunk_bytes();
}

bool Uploader::MustForget() const {
  const std::vector<bucket::Extent>& extents = chunks_.index().extents;
  if (extents.empty() || state_.has_remote_records()) return false;
  // Uploading again drops the whole index, so its last chunk shows whether that was done.
  return !core_.config().uploads || extents.back().id.generation < first_generation_;
}

// ---- doing it ----

void Uploader::StartDueTask() {
  if (busy_.is_set() || is_paused_ || bucket_.ownership() != bucket::Ownership::kOwner) return;
  if (MustForget()) return Propose({.kind = BucketCommand::Kind::kForget});
  if (const std::optional<bucket::ChunkIndex>& rewrite = chunks_.rewrite()) {
    // A new leader may not have cleaned as far as the one that began.
    const storage::CleanedMark& mark = core_.replica().cleaning().mark();
    if (HasCleaned(mark, rewrite->clean_point, rewrite->delete_horizon)) UploadNext();
  } else if (const std::optional<LostChunk> lost = std::exchange(lost_, std::nullopt)) {
    RewriteLost(*lost);
  } else if (IsRewriteDue()) {
    Propose(WholeRewrite());
  } else if (HoldsTrimmedRecords() && !state_.ChunksHoldCleanedRecords() && IsErasureDue()) {
    ReplaceFront();
  } else if (Writes() && IsChunkDue()) {
    UploadNext();
  }
}

void Uploader::UploadNext() {
  const int64_t from = chunks_.index().end_offset;
  const int64_t began_us = core_.executor().NowUs();
  const int64_t stable_bytes = StableBytes();
  const ChunkRequest request{
      .expected_bytes = chunks_.rewrite() ? bucket_.config().chunk_bytes : pending_bytes_,
      .erased_ms = std::max(erase_ms_, core_.context().DateMs())};
  auto on_uploaded = [=, this, done = BeginTask()](const Result<ChunkOutcome>& outcome) mutable {
    if (!outcome.ok()) return done(outcome.error());
    if (chunks_.index().end_offset > from) {
      // A chunk that is not full has taken all that was stable, whatever the estimate was.
      pending_bytes_ -= outcome->was_full ? outcome->bytes : std::max(outcome->bytes, stable_bytes);
      const bool is_all = chunks_.index().end_offset >= state_.high_watermark();
      pending_bytes_ = is_all ? 0 : std::max<int64_t>(pending_bytes_, 1);
      if (outcome->was_full) NotePending(bucket_.min_chunk_bytes());
      if (!outcome->was_full) pending_since_us_ = began_us;
    }
    // What came during the upload waits for the next round, or until it fills a chunk.
    const bool goes_on =
        outcome->was_full || !waiting_.empty() || StableBytes() >= bucket_.config().chunk_bytes;
    done({});
    if (goes_on && outcome->bytes > 0) StartDueTask();
  };
  UploadChunk(core_, leadership_.watch(), request, std::move(on_uploaded));
}

void Uploader::ReplaceFront() {
  Steps<ChunkRequest>({.erased_ms = std::max(erase_ms_, core_.context().DateMs())})
      .While(leadership_.watch())
      .Then([this](ChunkRequest& request, const Next& next) {
        TieredLog(core_).FindChunk(state_.log_start_offset(), nullptr, next.Into(request.replaces));
      })
      .Then([this](ChunkRequest& request, const Next& next) {
        if (!request.replaces) return next();
        request.expected_bytes = request.replaces->bytes;
        UploadChunk(core_, leadership_.watch(), request, next.DroppingValue());
      })
      .Run(BeginTask());
}

BucketCommand Uploader::WholeRewrite() const {
  return {.kind = BucketCommand::Kind::kBeginRewrite,
          .clean_point = state_.compaction().points().clean_point,
          .erased_ms = std::max(erase_ms_, core_.context().DateMs())};
}

/// What fails here is reported again, by the next check of the bucket.
void Uploader::RewriteLost(const LostChunk& lost) {
  const int64_t offset = std::max(lost.offset, state_.log_start_offset());
  if (offset >= chunks_.index().end_offset) return;
  Steps<bucket::IndexCut>()
      .While(leadership_.watch())
      .Then([this, offset](bucket::IndexCut& cut, const Next& next) {
        TieredLog(core_).FindCut(offset, next.Into(cut));
      })
      .Then([this, lost, chunks = chunks_](bucket::IndexCut& cut, const Next& next) mutable {
        const bool is_mended =
            cut.damage.ok() && cut.first_removed.id.index_version() > lost.version;
        chunks.Truncate(std::move(cut.kept), cut.first_removed, state_.log_start_offset());
        if (is_mended || state_.IsRemote(chunks.index().end_offset)) return next();
        log::Warn("uploading chunks again topic={} partition={} from={}", core_.where().topic,
                  core_.where().partition, chunks.index().end_offset);
        // The chunks that stay could hold a value whose tombstone has left the log.
        const BucketCommand command = state_.ChunksHoldCleanedRecords()
                                          ? WholeRewrite()
                                          : BucketCommand{.kind = BucketCommand::Kind::kRewriteFrom,
                                                          .chunks = chunks.Encode()};
        core_.replica().Append(raft::EntryType::kCommand, EncodeCommand(command), 0,
                               next.DroppingValue());
      })
      .Run(BeginTask());
}

void Uploader::Propose(const BucketCommand& command) {
  auto on_applied = [this, done = BeginTask()](const Result<Proposed>& applied) mutable {
    if (applied.ok() && chunks_.index().extents.empty()) {
      NotePending(core_.context().store.LogBytes(core_.group()).value_or(0));
    }
    done(WithoutValue(applied));
  };
  core_.replica().Append(raft::EntryType::kCommand, EncodeCommand(command), 0,
                         leadership_.Guard(std::move(on_applied)));
}

Callback<Status> Uploader::BeginTask() {
  return [this, hold = busy_.Set()](const Status& status) {
    hold.Release();
    OnTaskEnded(status);
  };
}

void Uploader::OnTaskEnded(const Status& status) {
  is_paused_ = !status.ok();
  problem_ = status.ok() ? "" : status.error().message;
  for (Waiting& waiting : std::exchange(waiting_, {})) {
    if (!status.ok()) {
      waiting.done(Error{ErrorCode::kUnavailable, "compaction waits for the bucket: " + problem_});
    } else if (waiting.offset <= cleaning_limit()) {
      waiting.done({});
    } else {
      waiting_.push_back(std::move(waiting));
    }
  }
}

}  // namespace jangada::server
