// DirectReadBuffer: a ring of huge pages that ranges of segments are read into, many at once and
// past the page cache (O_DIRECT, Linux AIO). Scattered ranges enter the page cache in single pages,
// which costs several times the processor time and keeps a fast disk below half its speed. It is
// only a cache: what it cannot load, or has overwritten, is read as usual. Any thread.
#pragma once

#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <mutex>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "storage/segments/segment_files.h"

namespace jangada::storage {

class DirectReadBuffer {
 public:
  static constexpr size_t kMaxPieceBytes = 256 << 10;

  /// REQUIRES: `capacity` is a multiple of 2 MiB.
  explicit DirectReadBuffer(size_t capacity = 64 << 20) : capacity_(capacity) {}
  ~DirectReadBuffer() { Release(); }

  /// Starts to read those `ranges` of the file that are not in the page cache. False: another
  /// thread is here, the ring is full of unread pieces, or the system cannot read so. REQUIRES: the
  /// ranges are of one segment, and their bytes never change.
  bool Load(const std::string& path, std::span<const SegmentRange> ranges);
  /// Fills as much of the beginning of `into` as is loaded, or is about to be; returns how much.
  size_t Copy(uint64_t segment, uint64_t offset, std::span<char> into);
  /// About once a second. Gives up on readers that have not come, and frees the memory if nothing
  /// was loaded since the call before.
  void ReleaseIfIdle();

 private:
  struct Piece {
    SegmentRange range;
    uint64_t position = 0;  // of its first block, in bytes that the ring has handed out
    uint64_t load = 0;      // the pieces of one Load are read in their order
    enum { kLoading, kLoaded, kFailed } state = kLoading;
    bool awaited = true;  // by its reader
  };

  // REQUIRES: load_mutex_ is held.
  bool Acquire();
  void Release();
  /// Null: there is no room.
  Piece* AddPiece(const SegmentRange& range);
  bool Submit(int file, std::span<Piece* const> pieces);

  // REQUIRES: mutex_ is held.
  /// Returns after any change of a piece. Whoever waits first collects the disk's answers for all.
  void AwaitDisk(std::unique_lock<std::mutex>& lock);
  void NoteRead(const Piece& piece);

  const size_t capacity_;

  std::mutex load_mutex_;   // taken before mutex_
  unsigned long aio_ = 0;   // constant while there are pieces
  char* memory_ = nullptr;  // the same
  uint64_t position_ = 0;
  uint64_t loads_ = 0;
  bool used_ = false;

  std::mutex mutex_;
  std::condition_variable changed_;
  long in_flight_ = 0;  // counted after Submit, so never too many
  bool collecting_ = false;
  std::deque<Piece> pieces_;                                // oldest first
  std::map<std::pair<uint64_t, uint64_t>, Piece*> by_end_;  // segment and end
};

}  // namespace jangada::storage
