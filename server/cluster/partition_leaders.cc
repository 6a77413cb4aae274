#include "server/cluster/partition_leaders.h"

#include <algorithm>
#include <utility>

#include "server/cluster/cluster_metadata.h"

namespace jangada::server {

void PartitionLeaders::Learn(const LeaderHint& hint) {
  const std::lock_guard lock(mutex_);
  LearnLocked(hint);
}

void PartitionLeaders::Learn(const NodeStatus& status) {
  const std::lock_guard lock(mutex_);
  if (status.full) {
    std::vector<GroupId> led;
    for (const LeaderHint& hint : status.leaders) led.push_back(hint.group);
    std::ranges::sort(led);
    for (auto& [group, line] : lines_) {
      if (line.leader == status.from && !std::ranges::binary_search(led, group)) {
        SetLocked(group, &line, {std::nullopt, line.term});
      }
    }
  }
  for (const LeaderHint& hint : status.leaders) LearnLocked(hint);
}

void PartitionLeaders::Forget(GroupId group, raft::Term term, NodeId node) {
  const std::lock_guard lock(mutex_);
  Line& line = lines_[group];
  if (term < line.term) return;
  if (term == line.term && line.leader != node) return;
  SetLocked(group, &line, {.leader = std::nullopt, .term = term});
}

void PartitionLeaders::ForgetNode(NodeId node) {
  const std::lock_guard lock(mutex_);
  for (auto& [group, line] : lines_) {
    if (line.leader == node) SetLocked(group, &line, {std::nullopt, line.term});
  }
  std::erase_if(former_, [node](const auto& one) { return one.second.hint.leader == node; });
}

void PartitionLeaders::EraseDeleted(const ClusterMetadata& metadata) {
  const std::lock_guard lock(mutex_);
  if (swept_version_ == metadata.version && swept_lines_ == lines_.size()) return;
  std::erase_if(lines_, [&metadata](const auto& line) {
    const GroupId group = line.first;
    return group != kControllerGroup && group.value() < metadata.next_group &&
           metadata.FindGroup(group) == nullptr;
  });
  std::erase_if(with_lag_, [this](GroupId group) { return !lines_.contains(group); });
  std::erase_if(former_, [this](const auto& one) { return !lines_.contains(one.first); });
  swept_version_ = metadata.version;
  swept_lines_ = lines_.size();
}

std::optional<LeaderHint> PartitionLeaders::Find(GroupId group) const {
  const std::lock_guard lock(mutex_);
  const auto found = lines_.find(group);
  if (found == lines_.end() || !found->second.leader) return std::nullopt;
  return HintOf(group, found->second);
}

std::optional<LeaderHint> PartitionLeaders::FindRecent(GroupId group) const {
  const std::lock_guard lock(mutex_);
  const auto found = lines_.find(group);
  if (found != lines_.end() && found->second.leader) return HintOf(group, found->second);
  const auto former = former_.find(group);
  if (former == former_.end() || now_us_() - former->second.ended_us >= kRecentUs)
    return std::nullopt;
  return former->second.hint;
}

std::vector<LeaderHint> PartitionLeaders::LedBy(NodeId node) const {
  const std::lock_guard lock(mutex_);
  std::vector<LeaderHint> hints;
  for (const auto& [group, line] : lines_) {
    if (line.leader == node) hints.push_back(HintOf(group, line));
  }
  return hints;
}

std::vector<GroupId> PartitionLeaders::WhereLagging(NodeId node) const {
  const std::lock_guard lock(mutex_);
  std::vector<GroupId> groups;
  for (const GroupId group : with_lag_) {
    if (std::ranges::count(lines_.at(group).lagging, node) > 0) groups.push_back(group);
  }
  return groups;
}

uint64_t PartitionLeaders::changes() const {
  const std::lock_guard lock(mutex_);
  return changes_;
}

void PartitionLeaders::LearnLocked(const LeaderHint& hint) {
  Line& line = lines_[hint.group];
  if (hint.term < line.term) return;
  SetLocked(hint.group, &line, {.leader = hint.leader, .term = hint.term, .lagging = hint.lagging});
}

void PartitionLeaders::SetLocked(GroupId group, Line* line, Line next) {
  if (line->leader && !next.leader) former_[group] = {HintOf(group, *line), now_us_()};
  if (!line->leader && next.leader) former_.erase(group);
  if (!line->lagging.empty()) with_lag_.erase(group);
  if (!next.lagging.empty()) with_lag_.insert(group);
  if (line->leader != next.leader || line->term != next.term) ++changes_;
  *line = std::move(next);
}

LeaderHint PartitionLeaders::HintOf(GroupId group, const Line& line) {
  return {.group = group, .leader = *line.leader, .term = line.term, .lagging = line.lagging};
}

}  // namespace jangada::server
