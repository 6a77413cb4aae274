#include "server/node/peers/clock_watch.h"

#include <algorithm>
#include <vector>

#include "base/log.h"

namespace jangada::server {
namespace {

/// A majority that agrees holds the one in the middle, wherever the others are.
int64_t Middle(const ClocksAhead& clocks) {
  std::vector<int64_t> sorted;
  for (const auto& [node, ahead_ms] : clocks) sorted.push_back(ahead_ms);
  const auto middle = sorted.begin() + static_cast<std::ptrdiff_t>((sorted.size() - 1) / 2);
  std::nth_element(sorted.begin(), middle, sorted.end());
  return *middle;
}

}  // namespace

std::optional<int64_t> MostAhead(const ClocksAhead& clocks, size_t nodes) {
  if (clocks.empty() || nodes == 0) return std::nullopt;
  const int64_t middle = Middle(clocks);
  const auto agree =
      static_cast<size_t>(std::count_if(clocks.begin(), clocks.end(), [middle](const auto& clock) {
        return !ClusterClock::IsFar(clock.second - middle);
      }));
  return 2 * agree > nodes ? std::optional(middle) : std::nullopt;
}

void ClockWatch::Look(std::map<NodeId, NodeView>* nodes, size_t cluster_size) {
  const int64_t own_ms = nodes->at(self_).condition.date_ms;
  if (cluster_size == 1) return date_.TellAlone();
  ClocksAhead clocks = {{self_, 0}};
  for (const auto& [id, node] : *nodes) {
    const int64_t date_ms = node.condition.date_ms;
    if (node.live && date_ms != 0) clocks[id] = date_ms - own_ms;
  }
  const std::optional<int64_t> most = MostAhead(clocks, cluster_size);
  date_.Tell(executor_, most);
  if (!most) return;  // they may differ: whose clock is right nobody can say
  for (const auto& [id, ahead_ms] : clocks) {
    nodes->at(id).clock_ahead_ms = ahead_ms - *most;
    Log(id, ahead_ms - *most);
  }
}

void ClockWatch::Log(NodeId node, int64_t ahead_ms) {
  // One that drifts over the border must not be told of each second.
  const bool was_off = off_.contains(node);
  const bool is_off = ClusterClock::IsFar(was_off ? 2 * ahead_ms : ahead_ms);
  if (is_off == was_off) return;
  if (is_off) {
    off_.insert(node);
    log::Error(
        "a node's clock is wrong: it deletes nothing by age until it is set node={} "
        "ahead_of_the_others_seconds={}",
        node.value(), ahead_ms / 1000);
  } else {
    off_.erase(node);
    log::Info("a node's clock is right again node={}", node.value());
  }
}

}  // namespace jangada::server
