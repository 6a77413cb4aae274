// SyncBudget: how many bytes of large writes one sync may carry. A small append waits for the sync
// that is under way, so while there are such appends a sync is kept to a few times the duration of
// an almost empty one. That is measured: a fixed size would starve large writes on a disk whose
// syncs are slow whatever they carry. Without such appends a sync carries the more the faster the
// disk is, since each has a fixed cost. Pure; owned by the log syncer.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>

namespace jangada::storage {

class SyncBudget {
 public:
  static constexpr size_t kMaxBytes = 4 << 20;
  /// The bounds of batch_bytes().
  static constexpr size_t kMinBatchBytes = 2 << 20;
  static constexpr size_t kMaxBatchBytes = 8 << 20;
  static constexpr size_t kSmallAppendBytes = 16 << 10;
  /// So long after a small append the next one is expected.
  static constexpr int64_t kExpectUs = 250'000;

  explicit SyncBudget(size_t min_bytes) : min_bytes_(min_bytes), bytes_(min_bytes) {}

  size_t bytes(int64_t now_us) const {
    return now_us < limited_until_us_ ? bytes_ : std::max(kMaxBytes, batch_bytes_);
  }
  /// One sync carries at most this much, or one larger write: a longer one would make everyone wait
  /// for the slowest.
  size_t batch_bytes() const { return batch_bytes_; }

  /// Whether a sync of small writes alone saves them more time than it costs the large ones.
  bool SmallSyncsPay() const { return large_sync_.us == 0 || large_sync_.us > 2 * small_sync_.us; }

  void OnSmallAppend(int64_t now_us) { limited_until_us_ = now_us + kExpectUs; }

  void OnSync(size_t bytes, int64_t took_us) {
    if (took_us <= 0) return;
    if (bytes >= batch_bytes_ / 2) {
      const int64_t allowed_us = std::max(kBatchUs, kSlowdown * small_sync_.us);
      const size_t in_time = bytes * static_cast<size_t>(allowed_us) / static_cast<size_t>(took_us);
      const size_t step = batch_bytes_ / kStepDivisor;
      batch_bytes_ = std::clamp(in_time > batch_bytes_ ? batch_bytes_ + step : batch_bytes_ - step,
                                kMinBatchBytes, kMaxBatchBytes);
    }
    const bool is_small = bytes <= min_bytes_ / 4;
    (is_small ? small_sync_ : large_sync_).Follow(took_us);
    if (!is_small && bytes >= bytes_ / 2 && bytes <= 2 * bytes_) {
      const size_t step = bytes_ / kStepDivisor;
      const bool was_quick = took_us < std::max(kQuickUs, kSlowdown * small_sync_.us);
      bytes_ = std::clamp(was_quick ? bytes_ + step : bytes_ - step, min_bytes_, kMaxBytes);
    }
  }

 private:
  static constexpr int64_t kSlowdown = 4;
  static constexpr int64_t kQuickUs = 500;     // on any disk
  static constexpr int64_t kBatchUs = 10'000;  // a full sync may take so long on any disk
  static constexpr int kStepDivisor = 8;
  static constexpr int64_t kFarFactor = 16;

  /// Steps of a fixed ratio find the median, which one stall of the disk hardly moves. A disk that
  /// stays slow is followed in larger steps.
  struct Median {
    int64_t us = 0;
    bool was_far = false;

    void Follow(int64_t took_us) {
      const bool is_far = us > 0 && took_us > kFarFactor * us;
      const int64_t step = (is_far && was_far ? us : us / kStepDivisor) + 1;
      us += us == 0 ? took_us : took_us > us ? step : -step;
      was_far = is_far;
    }
  };

  const size_t min_bytes_;
  size_t bytes_;
  size_t batch_bytes_ = kMinBatchBytes;
  Median small_sync_;
  Median large_sync_;
  int64_t limited_until_us_ = 0;
};

}  // namespace jangada::storage
