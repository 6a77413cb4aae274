#include "server/partition/queues/local_read_fallback.h"

#include <utility>

namespace jangada::server::queues {
namespace {

constexpr int64_t kPauseUs = 2'000'000;

}  // namespace

void LocalReadFallback::Begin(int64_t offset) {
  if (!std::exchange(is_active_, true)) Ask(offset);
}

/// The node's cache keeps what comes, so the queue's own read will not wait.
void LocalReadFallback::Ask(int64_t offset) {
  const auto on_read = [this, offset](const Result<FetchResult>& read) {
    is_active_ = !read.ok() && core_.partition.state().IsRemote(offset);
    stall_reason_ = is_active_ ? read.error().message : "";
    if (!is_active_) return core_.on_change();
    core_.executor().After(kPauseUs, core_.IfAlive([this, offset] { Ask(offset); }));
  };
  core_.read({.offset = offset, .max_bytes = 1}, core_.IfAlive(on_read));
}

}  // namespace jangada::server::queues
