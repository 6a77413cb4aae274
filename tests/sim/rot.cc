#include "tests/sim/rot.h"

#include <algorithm>
#include <set>
#include <vector>

#include "base/log.h"
#include "tests/sim/choice.h"
#include "tests/sim/cluster.h"

namespace jangada::sim {

GroupId GroupToStrike(Cluster& cluster, const std::vector<GroupId>& groups, Random& random) {
  const auto is_cleaned = [&](GroupId one) {
    return cluster.checker().PointsOf(one).clean_point > 0;
  };
  const auto cleaned = std::ranges::find_if(groups, is_cleaned);
  return cleaned != groups.end() && random.Chance(2, 3) ? *cleaned : OneOf(groups, random);
}

bool RotOneEntry(Cluster& cluster, NodeId victim, Random random) {
  const std::vector<GroupId> groups = cluster.checker().Groups();
  if (groups.empty()) return false;
  const GroupId group = GroupToStrike(cluster, groups, random);
  const raft::IndexRange held = cluster.checker().Held(victim, group);
  if (held.empty()) return false;
  const raft::Index index = random.Between(held.first, held.last);
  return cluster.node(victim).disk().Rot(group, index, random.Chance(1, 2));
}

bool ScatterRot(Cluster& cluster, Random random) {
  const RaftChecker& checker = cluster.checker();
  const std::vector<GroupId> groups = checker.Groups();
  const auto is_damaged = [&checker](NodeId id) { return checker.IsDamaged(id); };
  if (groups.empty() || std::ranges::any_of(cluster.ids(), is_damaged)) return false;
  const GroupId group = GroupToStrike(cluster, groups, random);
  const auto voters = cluster.VotersOf(group);
  if (!voters || voters->size() < 3) return false;
  // The only sound copy must not be on a replica that a move is about to erase.
  const server::ClusterMetadataPtr metadata = cluster.Metadata();
  const server::PartitionInfo* const partition = metadata->FindGroup(group);
  if (partition != nullptr && !partition->leaving.empty()) {
    log::Debug("no scattered rot in a group that is being moved group={} leaving={}", group.value(),
               partition->leaving.front().value());
    return false;
  }
  raft::IndexRange common{1, checker.committed(group)};
  for (const NodeId id : *voters) {
    const raft::IndexRange held = checker.Held(id, group);
    if (held.empty() || !checker.CanDoWithout(id)) return false;
    common = {std::max(common.first, held.first), std::min(common.last, held.last - 1)};
  }
  if (common.empty()) return false;
  std::set<raft::Index> indices;
  for (uint64_t left = 1 + random.Below(8); left > 0; --left) {
    indices.insert(random.Between(common.first, common.last));
  }
  for (const raft::Index index : indices) {
    const NodeId keeper = OneOf(*voters, random);
    for (const NodeId id : *voters) {
      SimDisk& disk = cluster.node(id).disk();
      // A gap may be the one sound copy of another entry.
      if (id == keeper || !random.Chance(2, 3) || !disk.HasRowOfItsOwn(group, index)) continue;
      disk.Rot(group, index, random.Chance(1, 2));
    }
  }
  cluster.reached().Count(Rare::kRotOnSeveralReplicas);
  return true;
}

void ScrubAll(Cluster& cluster) {
  for (const NodeId id : cluster.ids()) {
    SimNode& node = cluster.node(id);
    if (!node.IsUp()) continue;
    server::NodeServices& services = node.services();
    services.controller_shard().Post([&services] { services.upkeep().scrubber.ScrubNow(); });
  }
}

void FailReads(Cluster& cluster, NodeId victim, Random random) {
  SimDisk& disk = cluster.node(victim).disk();
  if (random.Chance(2, 3)) return disk.FailReads(static_cast<int>(1 + random.Below(3)));
  disk.SetEntriesUnreadable(true);
  ScrubAll(cluster);
  cluster.world().After(static_cast<int64_t>(random.Between(50'000, 500'000)),
                        [&disk] { disk.SetEntriesUnreadable(false); });
}

void EraseAll(Cluster& cluster) {
  for (const NodeId id : cluster.ids()) {
    SimNode& node = cluster.node(id);
    if (!node.IsUp()) continue;
    server::NodeServices& services = node.services();
    services.controller_shard().Post([&services] { services.upkeep().eraser.EraseNow(); });
  }
}

std::string WhoHoldsRot(Cluster& cluster) {
  for (const NodeId id : cluster.ids()) {
    SimNode& node = cluster.node(id);
    if (node.IsUp() && node.disk().rotten() > 0) {
      return "node " + std::to_string(id.value()) + " still holds a damaged entry after a scrub";
    }
  }
  return "";
}

}  // namespace jangada::sim
