// PaceLimiter: makes RocksDB's background writes keep a pace. Each request takes its turn on a time
// line and sleeps until its own is over, so nobody waits to be woken by another thread. RocksDB's
// own limiter waits on the wall clock, which may be set back, and that of 7.8 can leave a request
// asleep for ever (facebook/rocksdb#11742). Either would stall every write of the node. Any thread.
#pragma once

#include <rocksdb/rate_limiter.h>

#include <array>
#include <cstddef>
#include <cstdint>
#include <mutex>

namespace jangada::storage {

class PaceLimiter final : public rocksdb::RateLimiter {
 public:
  explicit PaceLimiter(int64_t bytes_per_second) : bytes_per_second_(bytes_per_second) {}

  void SetBytesPerSecond(int64_t bytes_per_second) override;
  int64_t GetBytesPerSecond() const override;
  int64_t GetSingleBurstBytes() const override;

  /// Blocks for as long as the pace asks. Flushes are IO_HIGH, compactions IO_LOW: these get a
  /// tenth of the pace while buffers are written out, and all of it otherwise. IO_USER waits for
  /// nothing.
  using rocksdb::RateLimiter::Request;
  void Request(int64_t bytes, rocksdb::Env::IOPriority priority,
               rocksdb::Statistics* statistics) override;

  /// What Request does but for the sleep: takes a turn and says how long it lasts from `now_ns` on.
  int64_t TakeTurn(int64_t bytes, rocksdb::Env::IOPriority priority, int64_t now_ns);

  int64_t GetTotalBytesThrough(rocksdb::Env::IOPriority priority) const override;
  int64_t GetTotalRequests(rocksdb::Env::IOPriority priority) const override;

 private:
  struct Line {
    int64_t free_at_ns = 0;  // when the last turn that was taken is over
    int64_t bytes = 0;
    int64_t requests = 0;
  };

  mutable std::mutex mutex_;
  int64_t bytes_per_second_;                             // guarded by mutex_
  std::array<Line, rocksdb::Env::IO_TOTAL> lines_ = {};  // likewise; one a priority
};

}  // namespace jangada::storage
