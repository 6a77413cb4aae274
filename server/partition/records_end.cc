#include "server/partition/records_end.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>

#include "server/partition/visible_batches.h"
#include "storage/record_batch/record_batch.h"

namespace jangada::server {
namespace {

/// A log is read forwards only, so the search reads windows of offsets, each before the last one
/// and wider than it.
class RecordsEndSearch : public std::enable_shared_from_this<RecordsEndSearch> {
 public:
  RecordsEndSearch(ReadLog read, int64_t start, int64_t end, Callback<int64_t> done)
      : read_(std::move(read)),
        start_(start),
        end_(end),
        window_end_(end),
        done_(std::move(done)) {}

  void ReadNextWindow() {
    if (window_end_ == start_) return done_(start_);
    const int64_t width = std::max(kFirstWidth, end_ - window_end_);
    window_start_ = window_end_ - std::min(width, window_end_ - start_);
    ReadFrom(window_start_);
  }

 private:
  static constexpr int64_t kFirstWidth = 4;
  static constexpr size_t kReadBytes = 256 << 10;
  static constexpr int kMaxReads = 64;

  void ReadFrom(int64_t offset) {
    if (++reads_ > kMaxReads) return done_(window_end_);
    FetchRequest request;
    request.offset = offset;
    request.max_bytes = kReadBytes;
    request.read_committed = true;
    read_(std::move(request),
          [self = shared_from_this(), offset](const Result<FetchResult>& fetched) {
            if (!fetched.ok()) return self->done_(self->window_end_);
            self->OnRead(offset, WithoutHiddenBatches(*fetched, offset));
          });
  }

  void OnRead(int64_t offset, const FetchResult& visible) {
    for (const FetchedBatch& batch : visible.batches) {
      if (batch.base_offset >= window_end_) break;
      const auto header = storage::ReadBatchHeader(batch.bytes.view());
      if (!header.ok()) return done_(window_end_);
      found_ = std::min(batch.base_offset + header->last_offset_delta + 1, window_end_);
    }
    if (visible.next_offset <= offset) return done_(window_end_);
    if (visible.next_offset < window_end_) return ReadFrom(visible.next_offset);
    if (found_) return done_(*found_);
    window_end_ = window_start_;
    ReadNextWindow();
  }

  ReadLog read_;
  int64_t start_;
  int64_t end_;
  int64_t window_start_ = 0;
  int64_t window_end_;            // no committed record lies from here to end_
  std::optional<int64_t> found_;  // after the last committed record that was read in the window
  int reads_ = 0;
  Callback<int64_t> done_;
};

}  // namespace

void FindRecordsEnd(ReadLog read, int64_t start, int64_t end, Callback<int64_t> done) {
  std::make_shared<RecordsEndSearch>(std::move(read), start, end, std::move(done))
      ->ReadNextWindow();
}

}  // namespace jangada::server
