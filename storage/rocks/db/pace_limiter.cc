#include "storage/rocks/db/pace_limiter.h"

#include <rocksdb/env.h>

#include <algorithm>

namespace jangada::storage {
namespace {

constexpr int64_t kNanosPerSecond = 1'000'000'000;
/// Writes come in small portions, so that a sync never waits for many of them.
constexpr int64_t kPortionNs = 10'000'000;
constexpr int64_t kMostBytes = 1 << 20;
/// A shorter wait costs more than it is worth. It is not forgotten: the next turn begins after it.
constexpr int64_t kLeastWaitNs = 100'000;
/// What a compaction waits while buffers are written out, in turns.
constexpr int64_t kYieldingTurns = 10;

}  // namespace

void PaceLimiter::SetBytesPerSecond(int64_t bytes_per_second) {
  const std::lock_guard lock(mutex_);
  bytes_per_second_ = std::max<int64_t>(bytes_per_second, 1);
}

int64_t PaceLimiter::GetBytesPerSecond() const {
  const std::lock_guard lock(mutex_);
  return bytes_per_second_;
}

int64_t PaceLimiter::GetSingleBurstBytes() const {
  const int64_t portion = GetBytesPerSecond() / (kNanosPerSecond / kPortionNs);
  return std::clamp<int64_t>(portion, 1, kMostBytes);
}

int64_t PaceLimiter::TakeTurn(int64_t bytes, rocksdb::Env::IOPriority priority, int64_t now_ns) {
  const std::lock_guard lock(mutex_);
  Line& line = lines_.at(priority);
  line.bytes += bytes;
  ++line.requests;
  // While writes stand still for want of room in buffers, RocksDB asks in their name.
  if (priority == rocksdb::Env::IO_USER) return 0;
  const bool yields = priority == rocksdb::Env::IO_LOW &&
                      lines_[rocksdb::Env::IO_HIGH].free_at_ns + kPortionNs > now_ns;
  const double turn_ns = static_cast<double>(bytes) * kNanosPerSecond / bytes_per_second_;
  line.free_at_ns = std::max(line.free_at_ns, now_ns) +
                    static_cast<int64_t>(turn_ns) * (yields ? kYieldingTurns : 1);
  return line.free_at_ns - now_ns;
}

void PaceLimiter::Request(int64_t bytes, rocksdb::Env::IOPriority priority,
                          rocksdb::Statistics* /*statistics*/) {
  rocksdb::Env& env = *rocksdb::Env::Default();
  const int64_t wait_ns = TakeTurn(bytes, priority, static_cast<int64_t>(env.NowNanos()));
  if (wait_ns >= kLeastWaitNs) env.SleepForMicroseconds(static_cast<int>(wait_ns / 1000));
}

int64_t PaceLimiter::GetTotalBytesThrough(rocksdb::Env::IOPriority priority) const {
  const std::lock_guard lock(mutex_);
  if (priority != rocksdb::Env::IO_TOTAL) return lines_.at(priority).bytes;
  int64_t total = 0;
  for (const Line& line : lines_) total += line.bytes;
  return total;
}

int64_t PaceLimiter::GetTotalRequests(rocksdb::Env::IOPriority priority) const {
  const std::lock_guard lock(mutex_);
  if (priority != rocksdb::Env::IO_TOTAL) return lines_.at(priority).requests;
  int64_t total = 0;
  for (const Line& line : lines_) total += line.requests;
  return total;
}

}  // namespace jangada::storage
