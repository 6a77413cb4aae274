#include "storage/segments/direct_read_buffer.h"

#include <fcntl.h>
#include <linux/aio_abi.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <optional>

#include "base/check.h"

namespace jangada::storage {
namespace {

constexpr uint64_t kBlockBytes = 4096;  // O_DIRECT reads whole blocks
constexpr size_t kMaxInFlight = 128;

uint64_t FirstBlock(const SegmentRange& range) { return range.offset / kBlockBytes * kBlockBytes; }

uint64_t BlockBytes(const SegmentRange& range) {
  return (range.end + kBlockBytes - 1) / kBlockBytes * kBlockBytes - FirstBlock(range);
}

/// The ranges in pieces, without those whose middle is in the page cache. nullopt: it cannot tell.
std::optional<std::vector<SegmentRange>> ColdPieces(int file,
                                                    std::span<const SegmentRange> ranges) {
  const auto page = static_cast<uint64_t>(::getpagesize());
  const uint64_t length = std::ranges::max(ranges, {}, &SegmentRange::end).end;
  void* const mapped = ::mmap(nullptr, length, PROT_NONE, MAP_SHARED, file, 0);
  if (mapped == MAP_FAILED) return std::nullopt;
  std::vector<SegmentRange> cold;
  bool known = true;
  for (const SegmentRange& range : ranges) {
    for (uint64_t at = range.offset; known && at < range.end;
         at += DirectReadBuffer::kMaxPieceBytes) {
      const uint64_t end = std::min<uint64_t>(range.end, at + DirectReadBuffer::kMaxPieceBytes);
      unsigned char cached = 0;
      known = ::mincore(static_cast<char*>(mapped) + (at + end) / 2 / page * page, 1, &cached) == 0;
      if ((cached & 1) == 0) cold.push_back({range.segment, at, end});
    }
  }
  ::munmap(mapped, length);
  return known ? std::optional(std::move(cold)) : std::nullopt;
}

}  // namespace

bool DirectReadBuffer::Load(const std::string& path, std::span<const SegmentRange> ranges) {
  const std::unique_lock loading(load_mutex_, std::try_to_lock);
  const int file = loading ? ::open(path.c_str(), O_RDONLY | O_DIRECT | O_CLOEXEC) : -1;
  if (file < 0) return false;
  const auto cold = ColdPieces(file, ranges);
  bool ok = cold && (cold->empty() || Acquire());
  // So few that the ring never comes round to a piece that is still loading.
  const size_t at_once = std::min(kMaxInFlight, capacity_ / kMaxPieceBytes / 2);
  for (size_t next = 0; ok && next < cold->size();) {
    std::vector<Piece*> pieces;
    while (next < cold->size() && pieces.size() < at_once)
      pieces.push_back(&AddPiece((*cold)[next++]));
    ok = ReadPieces(file, pieces);
  }
  ::close(file);
  return ok;
}

DirectReadBuffer::Piece& DirectReadBuffer::AddPiece(const SegmentRange& range) {
  const uint64_t room = capacity_ - position_ % capacity_;
  const uint64_t begin = position_ + (room < BlockBytes(range) ? room : 0);
  position_ = begin + BlockBytes(range);
  const std::lock_guard lock(mutex_);
  for (; !pieces_.empty() && pieces_.front().position + capacity_ < position_;
       pieces_.pop_front()) {
    const Piece& oldest = pieces_.front();
    CHECK(oldest.state != Piece::kLoading);
    const auto listed = by_end_.find({oldest.range.segment, oldest.range.end});
    if (listed->second == &oldest) by_end_.erase(listed);  // or it was loaded again since
  }
  pieces_.push_back({range, begin});
  by_end_[{range.segment, range.end}] = &pieces_.back();
  return pieces_.back();
}

bool DirectReadBuffer::ReadPieces(int file, std::span<Piece* const> pieces) {
  std::vector<iocb> requests(pieces.size());
  std::vector<iocb*> list;
  for (size_t i = 0; i < pieces.size(); ++i) {
    requests[i] = {
        .aio_data = i,
        .aio_lio_opcode = IOCB_CMD_PREAD,
        .aio_fildes = static_cast<uint32_t>(file),
        .aio_buf = reinterpret_cast<uintptr_t>(memory_ + pieces[i]->position % capacity_),
        .aio_nbytes = BlockBytes(pieces[i]->range),
        .aio_offset = static_cast<int64_t>(FirstBlock(pieces[i]->range))};
    list.push_back(&requests[i]);
  }
  size_t whole = 0;
  for (long left = ::syscall(SYS_io_submit, aio_, list.size(), list.data()); left > 0;) {
    constexpr long kPerWakeUp = 16;
    io_event events[kMaxInFlight];
    const long count =
        ::syscall(SYS_io_getevents, aio_, std::min(left, kPerWakeUp), left, events, nullptr);
    if (count < 0 && errno == EINTR) continue;
    CHECK_GE(count, 0);
    left -= count;
    const std::lock_guard lock(mutex_);
    for (const io_event& event : std::span(events, static_cast<size_t>(count))) {
      Piece& piece = *pieces[event.data];
      if (std::cmp_less(event.res, piece.range.end - FirstBlock(piece.range))) continue;
      piece.state = Piece::kLoaded;
      ++whole;
    }
    loaded_.notify_all();
  }
  const std::lock_guard lock(mutex_);
  for (Piece* piece : pieces) {
    if (piece->state == Piece::kLoading) piece->state = Piece::kFailed;
  }
  loaded_.notify_all();
  return whole == pieces.size();
}

size_t DirectReadBuffer::Copy(uint64_t segment, uint64_t offset, std::span<char> into) {
  size_t done = 0;
  while (done < into.size()) {
    const uint64_t at = offset + done;
    std::unique_lock lock(mutex_);
    const auto found = by_end_.upper_bound({segment, at});
    if (found == by_end_.end()) break;
    const auto& [range, position, state] = *found->second;
    if (range.segment != segment || range.offset > at || state == Piece::kFailed) break;
    if (state == Piece::kLoading) {
      loaded_.wait(lock);
      continue;
    }
    const size_t bytes = std::min<uint64_t>(into.size() - done, range.end - at);
    std::memcpy(into.data() + done, memory_ + position % capacity_ + (at - FirstBlock(range)),
                bytes);
    done += bytes;
  }
  return done;
}

bool DirectReadBuffer::Acquire() {
  used_ = true;
  if (aio_ == 0 && ::syscall(SYS_io_setup, kMaxInFlight, &aio_) != 0) return false;
  if (memory_ != nullptr) return true;
  void* const mapped =
      ::mmap(nullptr, capacity_, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
  if (mapped == MAP_FAILED) return false;
  ::madvise(mapped, capacity_, MADV_HUGEPAGE);  // without them it is slower, no more
  memory_ = static_cast<char*>(mapped);
  return true;
}

void DirectReadBuffer::ReleaseIfIdle() {
  const std::unique_lock loading(load_mutex_, std::try_to_lock);
  if (loading && !std::exchange(used_, false)) Release();
}

void DirectReadBuffer::Release() {
  {
    const std::lock_guard lock(mutex_);
    by_end_.clear();
    pieces_.clear();
  }
  if (aio_ != 0) ::syscall(SYS_io_destroy, std::exchange(aio_, 0));
  if (memory_ != nullptr) ::munmap(std::exchange(memory_, nullptr), capacity_);
}

}  // namespace jangada::storage
