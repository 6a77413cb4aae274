#include "server/partition/queues/local_read_fallback.h"

namespace jangada::server::queues {
namespace {

constexpr int64_t kPauseUs = 2'000'000;

}  // namespace

void LocalReadFallback::Begin(int64_t offset) {
  if (!active_.is_set()) ReadFromBucket(offset, active_.Set());
}

/// The node's cache keeps the result, so the queue's own read will not have to wait.
void LocalReadFallback::ReadFromBucket(int64_t offset, const BusyMark::Hold& hold) {
  const auto on_read = [this, offset, hold](const Result<FetchResult>& read) {
    if (read.ok() || !core_.partition.state().IsRemote(offset)) {
      hold.Release();
      stall_reason_.clear();
      return core_.on_change();
    }
    stall_reason_ = read.error().message;
    const auto retry = [this, offset, hold] { ReadFromBucket(offset, hold); };
    core_.executor().After(kPauseUs, core_.lifetime().Guard(retry));
  };
  core_.read({.offset = offset, .max_bytes = 1}, core_.lifetime().Guard(on_read));
}

}  // namespace jangada::server::queues
