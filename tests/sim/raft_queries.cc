// What RaftChecker tells others of its ghosts and of the disks.
#include <algorithm>

#include "tests/sim/raft_checker.h"

namespace jangada::sim {

raft::Index RaftChecker::committed(GroupId group) const {
  const auto ghost = ghosts_.find(group);
  return ghost == ghosts_.end() ? 0 : ghost->second.log.size();
}

int64_t RaftChecker::log_start(GroupId group) const {
  const auto ghost = ghosts_.find(group);
  if (ghost == ghosts_.end() || ghost->second.machine == nullptr) return 0;
  return ghost->second.machine->log_start_offset();
}

int64_t RaftChecker::end(GroupId group) const {
  const auto ghost = ghosts_.find(group);
  return ghost == ghosts_.end() ? 0 : ghost->second.end;
}

raft::Term RaftChecker::newest_term(GroupId group) const {
  const auto ghost = ghosts_.find(group);
  return ghost == ghosts_.end() || ghost->second.leaders.empty()
             ? 0
             : ghost->second.leaders.rbegin()->first;
}

void RaftChecker::Forget(NodeId node) {
  for (auto& [group, replica] : nodes_.at(node).replicas) replica.last_seen = {};
}

bool RaftChecker::IsDamaged(NodeId node) const {
  const Watched& watched = nodes_.at(node);
  const SimDisk& disk = watched.node->disk();
  return disk.is_log_away() || disk.rotten() > 0 || disk.is_meta_rotten() ||
         disk.has_unnoticed_loss() || disk.may_miss_groups() ||
         std::any_of(watched.replicas.begin(), watched.replicas.end(),
                     [](const auto& entry) { return entry.second.damaged; });
}

raft::IndexRange RaftChecker::Held(NodeId node, GroupId group) const {
  const auto& replicas = nodes_.at(node).replicas;
  const auto replica = replicas.find(group);
  if (replica == replicas.end()) return {};
  return {replica->second.base + 1, replica->second.last()};
}

std::vector<GroupId> RaftChecker::Groups() const {
  std::vector<GroupId> groups;
  for (const auto& [group, ghost] : ghosts_) groups.push_back(group);
  return groups;
}

}  // namespace jangada::sim
