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
#include "base/descriptors.h"

namespace jangada::storage {
namespace {

constexpr uint64_t kBlockBytes = 4096;  // O_DIRECT reads whole blocks
constexpr size_t kMaxInFlight = 512;
constexpr size_t kSubmittedAtOnce = 32;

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
  const int file = loading ? descriptors::Open(path.c_str(), O_RDONLY | O_DIRECT | O_CLOEXEC) : -1;
  if (file < 0) return false;
  const auto cold = ColdPieces(file, ranges);
  ++loads_;
  bool ok = cold && (cold->empty() || Acquire());

  for (size_t next = 0; ok && next < cold->size();) {
    std::vector<Piece*> pieces;
    while (ok && next < cold->size() && pieces.size() < kSubmittedAtOnce) {
      Piece* const piece = AddPiece((*cold)[next++]);
      ok = piece != nullptr;
      if (ok) pieces.push_back(piece);
    }
    ok = Submit(file, pieces) && ok;
  }
  ::close(file);
  return ok;
}

DirectReadBuffer::Piece* DirectReadBuffer::AddPiece(const SegmentRange& range) {
  const uint64_t room = capacity_ - position_ % capacity_;
  const uint64_t begin = position_ + (room < BlockBytes(range) ? room : 0);
  const uint64_t end = begin + BlockBytes(range);
  std::unique_lock lock(mutex_);
  while (std::cmp_greater(in_flight_, kMaxInFlight - kSubmittedAtOnce)) AwaitDisk(lock);
  for (; !pieces_.empty() && pieces_.front().position + capacity_ < end; pieces_.pop_front()) {
    const Piece& oldest = pieces_.front();
    while (oldest.state == Piece::kLoading && in_flight_ > 0) AwaitDisk(lock);
    if (oldest.state == Piece::kLoading || (oldest.state == Piece::kLoaded && oldest.awaited)) {
      return nullptr;
    }
    const auto listed = by_end_.find({oldest.range.segment, oldest.range.end});
    if (listed->second == &oldest) by_end_.erase(listed);  // or it was loaded again since
  }
  position_ = end;
  pieces_.push_back({range, begin, loads_});
  Piece*& listed = by_end_[{range.segment, range.end}];
  if (listed != nullptr) listed->awaited = false;
  return listed = &pieces_.back();
}

bool DirectReadBuffer::Submit(int file, std::span<Piece* const> pieces) {
  std::vector<iocb> requests(pieces.size());
  std::vector<iocb*> list;
  for (size_t i = 0; i < pieces.size(); ++i) {
    requests[i] = {
        .aio_data = pieces[i]->position,
        .aio_lio_opcode = IOCB_CMD_PREAD,
        .aio_fildes = static_cast<uint32_t>(file),
        .aio_buf = reinterpret_cast<uintptr_t>(memory_ + pieces[i]->position % capacity_),
        .aio_nbytes = BlockBytes(pieces[i]->range),
        .aio_offset = static_cast<int64_t>(FirstBlock(pieces[i]->range))};
    list.push_back(&requests[i]);
  }
  const long submitted = std::max(::syscall(SYS_io_submit, aio_, list.size(), list.data()), 0L);
  const std::lock_guard lock(mutex_);
  in_flight_ += submitted;
  for (Piece* piece : pieces.subspan(static_cast<size_t>(submitted))) piece->state = Piece::kFailed;
  changed_.notify_all();
  return submitted == std::ssize(pieces);
}

void DirectReadBuffer::AwaitDisk(std::unique_lock<std::mutex>& lock) {
  if (collecting_ || in_flight_ <= 0) return changed_.wait(lock);
  collecting_ = true;
  lock.unlock();
  io_event events[kMaxInFlight];
  const long count = ::syscall(SYS_io_getevents, aio_, 1L, kMaxInFlight, events, nullptr);
  CHECK(count >= 0 || errno == EINTR);
  lock.lock();
  collecting_ = false;
  for (long i = 0; i < count; ++i, --in_flight_) {
    Piece& piece =
        *std::ranges::lower_bound(pieces_, uint64_t{events[i].data}, {}, &Piece::position);
    const bool is_short = std::cmp_less(events[i].res, piece.range.end - FirstBlock(piece.range));
    piece.state = is_short ? Piece::kFailed : Piece::kLoaded;
  }
  changed_.notify_all();
}

/// A reader that came before the Load has read the first pieces by itself.
void DirectReadBuffer::NoteRead(const Piece& piece) {
  std::reverse_iterator one(
      std::ranges::upper_bound(pieces_, piece.position, {}, &Piece::position));
  for (; one != pieces_.rend() && one->load == piece.load && one->awaited; ++one)
    one->awaited = false;
}

size_t DirectReadBuffer::Copy(uint64_t segment, uint64_t offset, std::span<char> into) {
  size_t done = 0;
  while (done < into.size()) {
    const uint64_t at = offset + done;
    std::unique_lock lock(mutex_);
    const auto found = by_end_.upper_bound({segment, at});
    if (found == by_end_.end()) break;
    const auto& [range, position, load, state, awaited] = *found->second;
    if (range.segment != segment || range.offset > at || state == Piece::kFailed) break;
    if (state == Piece::kLoading) {
      AwaitDisk(lock);
      continue;
    }
    const size_t bytes = std::min<uint64_t>(into.size() - done, range.end - at);
    std::memcpy(into.data() + done, memory_ + position % capacity_ + (at - FirstBlock(range)),
                bytes);
    done += bytes;
    NoteRead(*found->second);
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
  if (loading && !std::exchange(used_, false)) return Release();
  const std::lock_guard lock(mutex_);
  for (Piece& piece : pieces_) piece.awaited = false;
}

void DirectReadBuffer::Release() {
  {
    std::unique_lock lock(mutex_);
    while (in_flight_ > 0) AwaitDisk(lock);
    by_end_.clear();
    pieces_.clear();
  }
  if (aio_ != 0) ::syscall(SYS_io_destroy, std::exchange(aio_, 0));
  if (memory_ != nullptr) ::munmap(std::exchange(memory_, nullptr), capacity_);
}

}  // namespace jangada::storage
