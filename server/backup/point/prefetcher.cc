#include "server/backup/point/prefetcher.h"

#include <algorithm>
#include <utility>

namespace jangada::server::backup {
namespace {

constexpr size_t kMaxReadsAhead = 16;
constexpr int64_t kMaxBytesAhead = 32 << 20;

}  // namespace

void Prefetcher::Add(storage::GetObject request, int64_t bytes) {
  reads_.push_back(std::make_shared<Read>(Read{std::move(request), bytes}));
}

void Prefetcher::Next(Callback<Result<Bytes>> done) {
  depth_ = std::min(depth_ + 1, kMaxReadsAhead);
  int64_t bytes = 0;
  for (size_t i = 0; i < std::min(reads_.size(), depth_) && bytes < kMaxBytesAhead; ++i) {
    const std::shared_ptr<Read>& read = reads_[i];
    bytes += read->bytes;
    if (std::exchange(read->is_begun, true)) continue;
    store_.Get(read->request, executor_, [read](Result<Bytes> answer) {
      if (read->done) return read->done(std::move(answer));
      read->answer = std::move(answer);
    });
  }
  const std::shared_ptr<Read> first = std::move(reads_.front());
  reads_.pop_front();
  if (!first->answer) {
    first->done = std::move(done);
    return;
  }
  executor_.Post([answer = *std::move(first->answer), done = std::move(done)]() mutable {
    done(std::move(answer));
  });
}

}  // namespace jangada::server::backup
