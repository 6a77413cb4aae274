#include "server/bucket/upload_line.h"

#include <algorithm>
#include <utility>

namespace jangada::server::bucket {
namespace {

/// Half of the store's requests stay for readers and tails.
constexpr size_t kMaxRooms = 16;

}  // namespace

void UploadLine::Await(size_t bytes, Executor& reply_to, Callback<Room> done) {
  executor_.Post([this, waiting = Waiting{bytes, &reply_to, std::move(done)}]() mutable {
    line_.push_back(std::move(waiting));
    Admit();
  });
}

void UploadLine::Charge(int64_t bytes) {
  constexpr int64_t kSecondUs = 1'000'000;
  if (max_bytes_per_second_ == 0) return;
  executor_.Post([this, bytes] {
    paid_until_us_ =
        std::max(paid_until_us_, executor_.NowUs()) + (bytes * kSecondUs / max_bytes_per_second_);
  });
}

void UploadLine::Admit() {
  while (!line_.empty() && !has_timer_ && *is_open_) {
    const size_t bytes = line_.front().bytes;
    if (rooms_ >= kMaxRooms || (rooms_ > 0 && bytes_ + bytes > max_bytes_)) return;
    if (const int64_t early_us = paid_until_us_ - executor_.NowUs(); early_us > 0) {
      has_timer_ = true;
      executor_.After(early_us, [this] {
        has_timer_ = false;
        Admit();
      });
      return;
    }
    ++rooms_;
    bytes_ += bytes;
    Room room(this, [this, bytes, is_open = is_open_](const void*) {
      if (!*is_open) return;
      executor_.Post([this, bytes] {
        --rooms_;
        bytes_ -= bytes;
        Admit();
      });
    });
    line_.front().reply_to->Post(
        [room = std::move(room), done = std::move(line_.front().done)]() mutable {
          done(std::move(room));
        });
    line_.pop_front();
  }
}

}  // namespace jangada::server::bucket
