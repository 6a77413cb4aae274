#include "server/partition/bucket/tail_source.h"

#include <algorithm>
#include <utility>

#include "base/posted_to.h"
#include "server/bucket/block.h"
#include "server/bucket/bucket.h"
#include "server/partition/bucket/tiered_log.h"
#include "storage/record_batch/patch.h"

namespace jangada::server {
namespace {

/// Beyond it the last mark grows, which only makes a claim more modest.
constexpr size_t kMaxMarks = 8;

}  // namespace

void TailSource::ForgetTails() {
  tailed_to_ = complete_ms_ = chunks_noted_ms_ = queues_noted_ms_ = 0;
  pieces_.clear();
}

void TailSource::BeginTail(uint32_t generation, int64_t date_ms) {
  // A restore reads the tails of one generation, and none whose date lies in the future.
  if (std::exchange(generation_, generation) != generation || date_ms < date_ms_) {
    ForgetTails();
    ends_.clear();
    first_date_ms_ = 0;
  }
  if (first_date_ms_ == 0) first_date_ms_ = date_ms;
  date_ms_ = date_ms;
  // During a pause of this node another leader may have acknowledged more. A claim must not fall
  // behind the predecessor's either, for the sweep goes by that.
  const int64_t known_ms = date_ms - (core_.replica().RecentPauseUs() / 1000);
  const Mark end{known_ms < first_date_ms_ ? 0 : known_ms, state_.high_watermark()};
  if (!ends_.empty() && (ends_.size() == kMaxMarks || ends_.back().offset == end.offset)) {
    ends_.pop_back();
  }
  ends_.push_back(end);
}

int64_t TailSource::NextOffset() const {
  return std::max(tailed_to_, state_.chunks().index().end_offset);
}

bool TailSource::HasRecords() const {
  const int64_t next = NextOffset();
  return core_.config().uploads && !ends_.empty() && next < ends_.back().offset &&
         next >= state_.compaction().points().clean_point && !uploader_.is_streaming();
}

void TailSource::ReadRecords(size_t max_bytes, Callback<size_t> done) {
  const int64_t offset = NextOffset();
  // If the index is dropped before the note is taken, these records follow nothing.
  noted_end_ = std::max(noted_end_, state_.chunks().index().end_offset);
  core_.replica().ReadOffset(offset, max_bytes,
                             [this, source = lifetime_.watch(), offset,
                              done = PostedTo(core_.executor(), std::move(done))](
                                 Result<std::vector<raft::Entry>> read) mutable {
                               done(source.has_ended() ? 0 : OnRead(offset, std::move(read)));
                             });
}

size_t TailSource::OnRead(int64_t offset, Result<std::vector<raft::Entry>> read) {
  if (offset < state_.local_start_offset()) return 0;  // it was trimmed meanwhile
  const Status usable = read.ok() ? BlankDeletedRecords(offset, &*read) : Status(read.error());
  problem_ = usable.ok() ? "" : usable.error().message;
  if (!usable.ok() || read->empty()) return 0;
  const size_t before = note_.block.size();
  // A note has one run of offsets; a chunk or a trim has taken those before the hole.
  if (offset != note_.end_offset) note_.block.clear();
  if (note_.block.empty()) note_.base_offset = offset;
  for (const raft::Entry& entry : *read) bucket::AppendToBlock(entry, &note_.block);
  tailed_to_ = note_.end_offset = bucket::EndOf(read->back());
  uploader_.NotePending(static_cast<int64_t>(note_.block.size()));
  return note_.block.size() - std::min(before, note_.block.size() - 1);
}

/// Notes are repeated, so that older tails can go.
bool TailSource::IsStale(int64_t noted_ms, int64_t erase_ms) const {
  const bool is_before_erasure = noted_ms < erase_ms && erase_ms <= date_ms_;
  return noted_ms == 0 || is_before_erasure ||
         date_ms_ - noted_ms >= core_.options().bucket->config().chunk_age_ms;
}

/// Each patch has all changes since the last whole state, so a restore needs only the newest. They
/// grow, and a whole state follows once they have cost as much together, or one is large.
void TailSource::NoteQueues(int64_t erase_ms, TailNote* note) {
  if (state_.queues().is_unused()) return;
  const bool is_stale = IsStale(queues_noted_ms_, erase_ms);
  const uint64_t changes = core_.queue_changes();
  if (std::exchange(noted_queue_changes_, changes) == changes && !is_stale) return;
  std::string queues = state_.queues().Encode();
  if (!is_stale) {
    Result<std::string> patch = storage::MakePatch(noted_queues_, queues);
    constexpr size_t kLeastSaving = 32;
    if (patch.ok() && patch_bytes_ + patch->size() < queues.size() &&
        patch->size() < queues.size() / kLeastSaving) {
      patch_bytes_ += patch->size();
      note->queues_patch = *std::move(patch);
      return;
    }
  }
  note->queues = noted_queues_ = std::move(queues);
  queues_noted_ms_ = date_ms_;
  patch_bytes_ = 0;
}

std::optional<TailNote> TailSource::TakeNote(int64_t erase_ms) {
  TailNote note = std::exchange(note_, {});
  const bucket::BucketState& chunks = state_.chunks();
  note.log_start_offset = state_.log_start_offset();
  note.empty_at = core_.config().uploads ? 0 : state_.high_watermark();
  const int64_t start = std::max(note.log_start_offset, note.empty_at);
  if (chunks.index().end_offset < noted_end_ || start < noted_start_) {
    note.block.clear();  // it no longer follows the index, nor do the earlier ones
    ForgetTails();
  }
  if (chunks.serial() != noted_serial_ || IsStale(chunks_noted_ms_, erase_ms)) {
    note.chunks = chunks.Encode();
    noted_serial_ = chunks.serial();
    chunks_noted_ms_ = date_ms_;
  }
  NoteQueues(erase_ms, &note);
  if (!note.block.empty()) {
    if (pieces_.size() < kMaxMarks) pieces_.push_back({date_ms_, 0});
    pieces_.back().offset = note.end_offset;
  }
  noted_end_ = chunks.index().end_offset;
  note.clean_point = state_.compaction().points().clean_point;
  const bool has_cleaned = std::exchange(noted_clean_point_, note.clean_point) != note.clean_point;
  if (const OpenTransaction* open = state_.transactions().Oldest()) {
    note.stable_offset = open->first_offset;
  }
  const bool has_stabilized =
      std::exchange(noted_stable_offset_, note.stable_offset) != note.stable_offset;
  const bool has_moved =
      std::exchange(noted_start_, start) != start || has_cleaned || has_stabilized;
  if (!has_moved && note.chunks.empty() && note.queues.empty() && note.queues_patch.empty() &&
      note.block.empty()) {
    return std::nullopt;
  }
  return note;
}

TailClaim TailSource::Claim(int64_t erase_ms) {
  const int64_t in_chunks = std::max(noted_end_, noted_start_);
  std::erase_if(pieces_, [in_chunks](const Mark& piece) { return piece.offset <= in_chunks; });
  while (!ends_.empty() && ends_.front().offset <= std::max(in_chunks, tailed_to_)) {
    complete_ms_ = std::max(complete_ms_, ends_.front().date_ms);
    ends_.erase(ends_.begin());
  }
  int64_t needs_from_ms = chunks_noted_ms_;
  if (queues_noted_ms_ > 0) needs_from_ms = std::min(needs_from_ms, queues_noted_ms_);
  if (!pieces_.empty()) needs_from_ms = std::min(needs_from_ms, pieces_.front().date_ms);
  return {.complete_ms = complete_ms_,
          .end_offset = std::max(in_chunks, tailed_to_),
          .needs_from_ms = needs_from_ms,
          .has_erased = needs_from_ms >= erase_ms && uploader_.HasErased(erase_ms)};
}

}  // namespace jangada::server
