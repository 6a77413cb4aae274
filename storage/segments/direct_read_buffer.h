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

  /// Reads those `ranges` of the file that are not in the page cache, and waits for the disk.
  /// False: another thread is loading, or the system cannot read so. REQUIRES: the ranges are of
  /// one segment, and their bytes never change.
  bool Load(const std::string& path, std::span<const SegmentRange> ranges);
  /// Fills as much of the beginning of `into` as is loaded, or is about to be; returns how much.
  size_t Copy(uint64_t segment, uint64_t offset, std::span<char> into);
  /// Frees the memory if nothing was loaded since the call before.
  void ReleaseIfIdle();

 private:
  struct Piece {
    SegmentRange range;
    uint64_t position = 0;  // of its first block, in bytes that the ring has handed out
    enum { kLoading, kLoaded, kFailed } state = kLoading;
  };

  // REQUIRES: load_mutex_ is held.
  bool Acquire();
  void Release();
  Piece& AddPiece(const SegmentRange& range);
  bool ReadPieces(int file, std::span<Piece* const> pieces);

  const size_t capacity_;

  std::mutex load_mutex_;  // taken before mutex_
  unsigned long aio_ = 0;
  char* memory_ = nullptr;  // constant while there are pieces
  uint64_t position_ = 0;
  bool used_ = false;

  std::mutex mutex_;
  std::condition_variable loaded_;
  std::deque<Piece> pieces_;                                      // oldest first
  std::map<std::pair<uint64_t, uint64_t>, const Piece*> by_end_;  // segment and end
};

}  // namespace jangada::storage
