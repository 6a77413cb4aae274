#include "server/bucket/upload_limiter.h"

#include <algorithm>
#include <utility>

namespace jangada::server::bucket {
namespace {

/// Half of the store's requests stay for readers and tails.
constexpr size_t kMaxPermits = 16;

}  // namespace

void UploadLimiter::Acquire(size_t bytes, Executor& reply_to, Callback<Permit> done) {
  executor_.Post([this, waiting = Waiting{bytes, &reply_to, std::move(done)}]() mutable {
    queue_.push_back(std::move(waiting));
    Admit();
  });
}

void UploadLimiter::Charge(int64_t bytes) {
  constexpr int64_t kSecondUs = 1'000'000;
  if (max_bytes_per_second_ == 0) return;
  executor_.Post([this, bytes] {
    paid_until_us_ =
        std::max(paid_until_us_, executor_.NowUs()) + (bytes * kSecondUs / max_bytes_per_second_);
  });
}

void UploadLimiter::Admit() {
  while (!queue_.empty() && !has_timer_ && *is_open_) {
    const size_t bytes = queue_.front().bytes;
    if (permits_ >= kMaxPermits || (permits_ > 0 && bytes_ + bytes > max_bytes_)) return;
    if (const int64_t early_us = paid_until_us_ - executor_.NowUs(); early_us > 0) {
      has_timer_ = true;
      executor_.After(early_us, [this] {
        has_timer_ = false;
        Admit();
      });
      return;
    }
    ++permits_;
    bytes_ += bytes;
    Permit permit(this, [this, bytes, is_open = is_open_](const void*) {
      if (!*is_open) return;
      executor_.Post([this, bytes] {
        --permits_;
        bytes_ -= bytes;
        Admit();
      });
    });
    queue_.front().reply_to->Post(
        [permit = std::move(permit), done = std::move(queue_.front().done)]() mutable {
          done(std::move(permit));
        });
    queue_.pop_front();
  }
}

}  // namespace jangada::server::bucket
