// FlushPace: how fast RocksDB may write in the background. A buffer that is written out as fast as
// the disk takes it holds up every sync meanwhile; so it takes half the time in which it filled.
// (At full speed syncs took 36 ms in place of 2, on a disk that writes 250 MB/s.)
#pragma once

#include <rocksdb/rate_limiter.h>

#include <cstddef>
#include <cstdint>
#include <memory>

namespace jangada::storage {

class FlushPace {
 public:
  explicit FlushPace(size_t buffer_bytes);

  /// As fast as the disk takes it, until the next buffer is full: what is written then gives room
  /// back.
  static void Lift(rocksdb::RateLimiter& limiter);

  /// For the database, whose background writes share it.
  const std::shared_ptr<rocksdb::RateLimiter>& limiter() const { return limiter_; }

  /// A buffer is full and is about to be written out; the next one begins to fill. `now_us`: by a
  /// clock that never goes back. One thread at a time.
  void OnBufferFull(int64_t now_us);

 private:
  const size_t buffer_bytes_;
  const std::shared_ptr<rocksdb::RateLimiter> limiter_;
  int64_t began_us_ = 0;  // of the buffer that fills; 0: when is not known
};

}  // namespace jangada::storage
