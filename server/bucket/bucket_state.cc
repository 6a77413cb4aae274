#include "server/bucket/bucket_state.h"

#include <algorithm>
#include <initializer_list>
#include <utility>

#include "server/cluster/fields.h"

namespace jangada::server::bucket {
namespace {

ChunkIndex EmptyIndex(int64_t log_start_offset) {
  return {.end_offset = log_start_offset, .first_held = log_start_offset};
}

/// No log comes near it, and sums of a few such numbers do not overflow.
bool IsPlausible(std::initializer_list<int64_t> numbers) {
  constexpr int64_t kBound = int64_t{1} << 60;
  return std::ranges::all_of(numbers, [](int64_t one) { return one > -kBound && one < kBound; });
}

bool IsWellFormed(const Extent& extent) {
  return IsPlausible({extent.footer_at, extent.footer_bytes, extent.base_offset, extent.end_offset,
                      extent.bytes, extent.bytes_to_end}) &&
         (!extent.is_page() || extent.base_offset < extent.end_offset);
}

bool HasWellFormedExtents(const ChunkIndex& index) {
  return IsPlausible({index.end_offset, index.bytes_to_end}) &&
         std::ranges::all_of(index.extents, IsWellFormed);
}

}  // namespace

void BucketState::Apply(const BucketCommand& command, const LogPoints& log) {
  using Kind = BucketCommand::Kind;
  const bool is_all_local = local_start_ <= log.log_start_offset;
  if (!IsWellFormed(command.chunk.value_or(Extent())) ||
      !IsWellFormed(command.page.value_or(Extent())))
    return;
  switch (command.kind) {
    case Kind::kAddChunk:
      if (command.chunk && AdvanceVersion(*command.chunk, log))
        AddChunk(command, *command.chunk, log);
      return;
    case Kind::kReplaceFront:
      if (!command.chunk || !AdvanceVersion(*command.chunk, log)) return;
      if (command.chunk->end_offset <= log.log_start_offset || index_.extents.empty()) return;
      index_.ReplaceFront(*command.chunk);
      index_.erased_ms = command.erased_ms;
      return;
    case Kind::kBeginRewrite:
      if (!is_all_local || index_.extents.empty()) return;
      ++serial_;
      rewrite_ = EmptyIndex(log.log_start_offset);
      rewrite_->clean_point = command.clean_point;
      rewrite_->delete_horizon = log.delete_horizon;
      rewrite_->erased_ms = command.erased_ms;
      return;
    case Kind::kTrimLocal:
      if (rewrite_) return;
      local_start_ = std::max(local_start_, std::min(command.offset, index_.end_offset));
      if (is_unused()) local_start_ = 0;
      return;
    case Kind::kForget:
      if (is_all_local) Forget(log.log_start_offset);
      return;
    case Kind::kEndRestore: return EndRestore(command, log);
    case Kind::kRepeat: return Repeat(command, log);
    case Kind::kRewriteFrom: return RewriteFrom(command, log);
  }
}

bool BucketState::AdvanceVersion(const Extent& chunk, const LogPoints& log) {
  if (chunk.id.term != log.term || chunk.id.serial != serial_) return false;
  ++serial_;
  return true;
}

void BucketState::AddChunk(const BucketCommand& command, const Extent& chunk,
                           const LogPoints& log) {
  ChunkIndex& index = rewrite_ ? *rewrite_ : index_;
  if (chunk.base_offset > index.end_offset || chunk.end_offset <= index.end_offset) return;
  // It may have a value that was read before a pass, and lack the tombstone.
  if (log.delete_horizon > std::max(command.delete_horizon, chunk.base_offset)) return;
  if (index.extents.empty() && !rewrite_) index.erased_ms = command.erased_ms;
  index.Add(chunk, command.page);
  if (rewrite_ && rewrite_->end_offset >= index_.end_offset) {
    index_ = std::move(*rewrite_);
    rewrite_.reset();
  }
}

void BucketState::EndRestore(const BucketCommand& command, const LogPoints& log) {
  std::optional<BucketState> restored = Decode(command.chunks);
  if (is_restored_ || !restored) return;
  *this = *std::move(restored);
  if (index_.end_offset > log.high_watermark) index_ = {};
  index_.clean_point = index_.delete_horizon = 0;  // the log's points begin again
  rewrite_.reset();
  local_start_ = command.is_local ? 0 : index_.end_offset;
  ++serial_;
  is_restored_ = true;
}

/// Commands that were under way when the leader took its state are undone, unless records have left
/// the disks by them.
void BucketState::Repeat(const BucketCommand& command, const LogPoints& log) {
  constexpr uint64_t kMoreThanUnderWay = 1'000;
  const std::optional<BucketState> leaders = Decode(command.chunks);
  if (!leaders || leaders->index_.end_offset < local_start_) return;
  index_ = leaders->index_;
  index_.Trim(log.log_start_offset);
  rewrite_.reset();
  local_start_ = std::max(local_start_, leaders->local_start_);
  serial_ = leaders->serial_ + kMoreThanUnderWay;
  missed_ = leaders->missed_;
  is_restored_ = leaders->is_restored_;
  if (log.delete_horizon > command.delete_horizon) {
    OnDeleteHorizon(log.delete_horizon, log.log_start_offset);
  }
}

/// The present index serves until the new one has caught up, so the backup loses nothing meanwhile.
void BucketState::RewriteFrom(const BucketCommand& command, const LogPoints& log) {
  const std::optional<BucketState> leaders = Decode(command.chunks);
  if (!leaders || leaders->serial_ != serial_ || rewrite_) return;
  ChunkIndex kept = leaders->index_;
  kept.Trim(log.log_start_offset);
  if (kept.end_offset < local_start_ || kept.end_offset >= index_.end_offset) return;
  ++serial_;
  rewrite_ = std::move(kept);
}

void BucketState::Truncate(std::vector<Extent> kept, const Extent& cut, int64_t log_start_offset) {
  index_.Truncate(std::move(kept), cut, log_start_offset);
  rewrite_.reset();
  local_start_ = std::min(local_start_, index_.end_offset);
}

void BucketState::Forget(int64_t log_start_offset) {
  if (is_unused()) return;
  ++serial_;
  index_ = EmptyIndex(log_start_offset);
  rewrite_.reset();
  local_start_ = std::min(local_start_, log_start_offset);
}

void BucketState::Trim(int64_t log_start_offset, int64_t high_watermark) {
  if (!is_unused()) {
    missed_ += std::max<int64_t>(0, log_start_offset - index_.end_offset);
    // A failed upload may have left a chunk. No later one will come to make it stale for the sweep.
    if (log_start_offset >= high_watermark) ++serial_;
  }
  index_.Trim(log_start_offset);
  if (rewrite_) rewrite_->Trim(log_start_offset);
  if (rewrite_ && index_.extents.empty()) Forget(log_start_offset);
}

void BucketState::OnDeleteHorizon(int64_t delete_horizon, int64_t log_start_offset) {
  if (local_start_ > log_start_offset) return;  // no leader compacts such a log
  if (!index_.extents.empty() && delete_horizon > index_.end_offset) {
    return Forget(log_start_offset);
  }
  if (rewrite_ && delete_horizon > rewrite_->end_offset) {
    ++serial_;
    rewrite_.reset();
  }
}

std::string BucketState::Encode() const {
  fields::Writer out;
  out(*this);
  return std::move(out.out);
}

std::optional<BucketState> BucketState::Decode(std::string_view bytes) {
  fields::Reader in(bytes);
  BucketState state;
  in(state);
  const bool is_sound = in.AtEnd() && state.local_start_ <= state.index_.end_offset &&
                        IsPlausible({state.missed_}) && HasWellFormedExtents(state.index_) &&
                        (!state.rewrite_ || HasWellFormedExtents(*state.rewrite_));
  return is_sound ? std::optional(std::move(state)) : std::nullopt;
}

BucketState BucketState::Unused(int64_t log_start_offset) {
  BucketState state;
  state.index_ = EmptyIndex(log_start_offset);
  return state;
}

}  // namespace jangada::server::bucket
