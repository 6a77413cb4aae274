#include "storage/rocks/db/flush_pace.h"

#include <algorithm>

#include "storage/rocks/db/pace_limiter.h"

namespace jangada::storage {
namespace {

/// Until it is known how fast buffers fill: opening a store writes out what it finds.
constexpr int64_t kUnhindered = int64_t{10} << 30;
/// Old entries are also copied at this pace, to give their room back, when hardly anything comes.
constexpr int64_t kLeast = 32 << 20;

}  // namespace

FlushPace::FlushPace(size_t buffer_bytes)
    : buffer_bytes_(buffer_bytes), limiter_(std::make_shared<PaceLimiter>(kUnhindered)) {}

void FlushPace::Lift(rocksdb::RateLimiter& limiter) { limiter.SetBytesPerSecond(kUnhindered); }

void FlushPace::OnBufferFull(int64_t now_us) {
  if (began_us_ != 0) {
    const auto twice = 2.0 * static_cast<double>(buffer_bytes_);
    const double seconds = static_cast<double>(std::max<int64_t>(now_us - began_us_, 1)) / 1e6;
    const double pace = std::min(twice / seconds, static_cast<double>(kUnhindered));
    limiter_->SetBytesPerSecond(std::max(static_cast<int64_t>(pace), kLeast));
  }
  began_us_ = now_us;
}

}  // namespace jangada::storage
