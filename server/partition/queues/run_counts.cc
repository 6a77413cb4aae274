#include "server/partition/queues/run_counts.h"

#include <utility>

#include "server/cluster/queue_set.h"

namespace jangada::server::queues {
namespace {

/// A reason takes as much memory as so many runs.
constexpr size_t kRunsOfReason = 8;
/// A run counts with what it takes in a leader (see QueueMemory). A queue in the trash has no
/// leader, so this many of its runs take the memory of one.
constexpr size_t kRunsInTrashPerRun = 5;

}  // namespace

RunCounts::~RunCounts() {
  for (auto& [id, count] : counts_) Set(count, count.owner, 0, 0);
}

void RunCounts::Update() {
  const std::map<uint64_t, QueueState>& states = core_.state().queues().all();
  if (core_.options().queue_host == nullptr || (states.empty() && counts_.empty())) return;
  for (auto next = counts_.begin(); next != counts_.end();) {
    const auto count = next++;
    if (states.contains(count->first)) continue;
    Set(count->second, count->second.owner, 0, 0);
    counts_.erase(count);
  }
  const ClusterMetadataPtr metadata = core_.options().queue_host->metadata();
  for (const auto& [id, state] : states) {
    Count& count = counts_[id];
    const auto queue = FindQueue(*metadata, state.name);
    const size_t runs = state.unfinished.size() + state.dead.size();
    Set(count, queue == nullptr ? count.owner : queue->owner, state.unfinished.size(),
        (core_.in_trash() ? runs / kRunsInTrashPerRun : runs) +
            (kRunsOfReason * state.reasons.size()));
  }
}

void RunCounts::Set(Count& count, const std::string& owner, size_t unfinished, size_t all) {
  RunBudget& node_budget = core_.options().queue_memory->runs;
  if (owner != count.owner) {
    partition_budget_.Change(count.owner, std::exchange(count.unfinished, 0), 0);
    node_budget.Change(count.owner, std::exchange(count.all, 0), 0);
    count.owner = owner;
  }
  partition_budget_.Change(owner, std::exchange(count.unfinished, unfinished), unfinished);
  node_budget.Change(owner, std::exchange(count.all, all), all);
}

}  // namespace jangada::server::queues
