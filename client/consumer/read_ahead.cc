#include "client/consumer/read_ahead.h"

#include <algorithm>
#include <chrono>
#include <iterator>
#include <utility>

#include "base/monotonic_wait.h"

namespace jangada::client {
namespace {

bool Continues(const ReadAhead::Piece& first, const ReadAhead::Piece& second) {
  return !first.error && !second.error && first.generation == second.generation &&
         first.end == second.from;
}

}  // namespace

void ReadAhead::Assign(const TopicPartition& where, uint64_t generation,
                       std::optional<int64_t> position) {
  const std::lock_guard lock(mutex_);
  ForgetPieces(where);
  entries_[where] = {.generation = generation, .position = position};
}

std::optional<int64_t> ReadAhead::GiveBack(const TopicPartition& where) {
  const std::lock_guard lock(mutex_);
  ForgetPieces(where);
  const auto it = entries_.find(where);
  return it == entries_.end() ? std::nullopt : it->second.position;
}

void ReadAhead::GoOnAt(const TopicPartition& where, int64_t position) {
  const std::lock_guard lock(mutex_);
  const auto it = entries_.find(where);
  // A poll may have put records back since the caller looked at the position.
  if (it == entries_.end() || std::ranges::count(pieces_, where, &Piece::where) > 0) return;
  it->second.position = position;
}

void ReadAhead::Forget(const TopicPartition& where) {
  const std::lock_guard lock(mutex_);
  ForgetPieces(where);
  entries_.erase(where);
  troubles_.erase(where);
}

/// REQUIRES: mutex_ is held.
void ReadAhead::ForgetPieces(const TopicPartition& where) {
  std::erase_if(pieces_, [&](const Piece& piece) { return piece.where == where; });
}

void ReadAhead::Push(Piece piece, size_t most_bytes) {
  {
    const std::lock_guard lock(mutex_);
    if (const auto it = entries_.find(piece.where); it != entries_.end() && !piece.error) {
      it->second.high_watermark = piece.high_watermark;
    }
    const auto last = std::find_if(pieces_.rbegin(), pieces_.rend(),
                                   [&](const Piece& one) { return one.where == piece.where; });
    if (most_bytes > 0 && last != pieces_.rend() && Continues(*last, piece) &&
        last->bytes + piece.bytes <= most_bytes) {
      std::ranges::move(piece.batches, std::back_inserter(last->batches));
      last->end = piece.end;
      last->bytes += piece.bytes;
      last->log_start_offset = piece.log_start_offset;
      return;
    }
    pieces_.push_back(std::move(piece));
  }
  filled_.notify_one();
}

std::optional<ReadAhead::Piece> ReadAhead::Take(int64_t timeout_ms) {
  std::unique_lock lock(mutex_);
  MonotonicWaitFor(filled_, lock, std::chrono::milliseconds(timeout_ms),
                   [this] { return woken_ || !pieces_.empty(); });
  if (std::exchange(woken_, false) || pieces_.empty()) return std::nullopt;
  Piece piece = std::move(pieces_.front());
  pieces_.pop_front();
  if (piece.error.has_value()) {
    entries_.erase(piece.where);
    troubles_.erase(piece.where);
  } else if (const auto it = entries_.find(piece.where); it != entries_.end()) {
    it->second.position = piece.end;
    it->second.taken_end = piece.end;
    piece.high_watermark = it->second.high_watermark;
  }
  return piece;
}

void ReadAhead::Wakeup() {
  const std::lock_guard lock(mutex_);
  woken_ = true;
  filled_.notify_all();
}

bool ReadAhead::PutBack(Piece* piece, int64_t from) {
  const std::lock_guard lock(mutex_);
  const auto it = entries_.find(piece->where);
  if (it == entries_.end() || it->second.generation > piece->generation) return false;
  if (it->second.taken_end != piece->end) return false;
  it->second.position = from;
  piece->from = from;
  pieces_.push_front(std::move(*piece));
  filled_.notify_one();
  return true;
}

bool ReadAhead::IsShown(const TopicPartition& where, uint64_t generation) const {
  const std::lock_guard lock(mutex_);
  const auto it = entries_.find(where);
  return it != entries_.end() && it->second.generation <= generation;
}

bool ReadAhead::End(const TopicPartition& where, uint64_t generation) {
  const std::lock_guard lock(mutex_);
  const auto it = entries_.find(where);
  if (it == entries_.end() || it->second.generation > generation) return false;
  ForgetPieces(where);
  entries_.erase(it);
  troubles_.erase(where);
  return true;
}

bool ReadAhead::assigned(const TopicPartition& where) const {
  const std::lock_guard lock(mutex_);
  return entries_.contains(where);
}

std::optional<int64_t> ReadAhead::position(const TopicPartition& where) const {
  const std::lock_guard lock(mutex_);
  const auto it = entries_.find(where);
  return it == entries_.end() ? std::nullopt : it->second.position;
}

std::vector<TopicPartition> ReadAhead::assignment() const {
  const std::lock_guard lock(mutex_);
  std::vector<TopicPartition> partitions;
  for (const auto& [where, entry] : entries_) partitions.push_back(where);
  return partitions;
}

std::string ReadAhead::trouble() const {
  const std::lock_guard lock(mutex_);
  return troubles_.empty() ? "" : troubles_.begin()->second;
}

void ReadAhead::set_trouble(const TopicPartition& where, std::string trouble) {
  const std::lock_guard lock(mutex_);
  if (trouble.empty()) {
    troubles_.erase(where);
  } else {
    troubles_[where] = std::move(trouble);
  }
}

}  // namespace jangada::client
