#include "server/cluster/mirror_processes.h"

#include <algorithm>
#include <utility>

#include "server/cluster/mirror_state.h"

namespace jangada::server {

Status MirrorProcesses::Note(MirrorProcess process, int64_t now_ms) {
  const std::lock_guard lock(mutex_);
  const uint64_t id = process.id;
  if (by_id_.size() == kMostProcesses && !by_id_.contains(id)) {
    const auto oldest =
        std::ranges::min_element(by_id_, {}, [](const auto& one) { return one.second.at_ms; });
    if (now_ms - oldest->second.at_ms <= kMirrorSilentMs) {
      return Error{ErrorCode::kFailedPrecondition,
                   std::to_string(kMostProcesses) +
                       " other mirroring processes report to this node; give each more topics"};
    }
    by_id_.erase(oldest);
  }
  by_id_[id] = {std::move(process), now_ms};
  return {};
}

std::vector<MirrorProcess> MirrorProcesses::List(int64_t now_ms) const {
  const std::lock_guard lock(mutex_);
  std::vector<MirrorProcess> processes;
  processes.reserve(by_id_.size());
  for (const auto& [id, heard] : by_id_)
    processes.emplace_back(heard.process).silent_ms = std::max<int64_t>(now_ms - heard.at_ms, 0);
  return processes;
}

std::vector<MirrorProcess> MirrorProcesses::ListRunning(int64_t now_ms) const {
  std::vector<MirrorProcess> processes = List(now_ms);
  std::erase_if(processes, [](const auto& one) { return one.silent_ms > kMirrorSilentMs; });
  return processes;
}

}  // namespace jangada::server
