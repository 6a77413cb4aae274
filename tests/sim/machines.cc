// What happens to whole machines: the part of the nemesis that gives them new addresses, and starts
// them without the disk that holds their log.

#include <algorithm>
#include <utility>

#include "tests/sim/choice.h"
#include "tests/sim/cluster.h"
#include "tests/sim/durations.h"
#include "tests/sim/nemesis.h"

namespace jangada::sim {
namespace {

constexpr int64_t kLookAtMachinesEveryUs = 50 * kMs;
constexpr int64_t kStopUs = 5'000 * kMs;

/// So many of them that each number is as likely as another, and often all.
std::vector<NodeId> SomeOf(const std::vector<NodeId>& all, Random& random) {
  std::vector<NodeId> some = Shuffled(all, random);
  if (!random.Chance(1, 3)) some.resize(1 + random.Below(some.size()));
  return some;
}

}  // namespace

bool Nemesis::StrikeMachines(const Fault& fault, Random random) {
  switch (fault.kind) {
    case FaultKind::kNewAddress: return MoveMachines(fault, random);
    case FaultKind::kLostLog: return LoseLogs(fault, random);
    default: return false;
  }
}

// ---- new addresses ----

bool Nemesis::MoveMachines(const Fault& fault, Random random) {
  const std::vector<NodeId> movers = SomeOf(cluster_.ids(), random);
  const bool clean = random.Chance(1, 2);
  for (const NodeId id : movers) {
    SimNode& node = cluster_.node(id);
    down_.insert(id);
    if (!node.IsUp()) continue;
    if (clean) {
      node.Stop();
    } else {
      node.Crash(random.Chance(1, 2));
    }
  }
  Fault patient = fault;
  patient.for_us = std::max(fault.for_us, kStopUs);
  MoveOnceDown(patient, movers, clean, random);
  return true;
}

/// Whoever takes longer than that for its clean stop is switched off.
void Nemesis::MoveOnceDown(const Fault& fault, std::vector<NodeId> movers, bool clean,
                           Random random) {
  const auto is_up = [this](NodeId id) { return cluster_.node(id).IsUp(); };
  if (clean && std::any_of(movers.begin(), movers.end(), is_up)) {
    Fault rest = fault;
    rest.for_us -= kLookAtMachinesEveryUs;
    cluster_.world().After(kLookAtMachinesEveryUs,
                           [this, rest, movers = std::move(movers), random] {
                             if (!over_) MoveOnceDown(rest, movers, rest.for_us > 0, random);
                           });
    return;
  }
  for (const NodeId id : movers) {
    if (is_up(id)) cluster_.node(id).Crash(true);
  }
  cluster_.Renumber(movers, random);
  cluster_.reached().Count(clean ? Rare::kMovedAfterStop : Rare::kMovedAfterCrash, movers.size());
  if (movers.size() > 1 && movers.size() == cluster_.ids().size()) {
    cluster_.reached().Count(Rare::kAllMoved);
  }
  for (const NodeId id : movers) {
    Fault own = fault;
    own.for_us = static_cast<int64_t>(random.Below(2'000 * kMs));
    StartLater(own, id);
  }
  // Whoever looks for the cluster where it was finds it nowhere: the operator starts it anew.
  for (const NodeId id : cluster_.ids()) {
    SimNode& node = cluster_.node(id);
    if (node.IsUp() && !node.disk().identity().HasHistory()) node.Crash(false);
  }
}

// ---- a log that is gone while the identity is there ----

/// Of one node, or of several at once, after a power loss. It is found again, or the node is
/// replaced as if its disk was lost.
bool Nemesis::LoseLogs(const Fault& fault, Random random) {
  std::vector<NodeId> victims = SomeOf(cluster_.ids(), random);
  const auto replaceable =
      std::find_if(victims.begin(), victims.end(), [this](NodeId id) { return MayDamage(id); });
  const bool replaced = replaceable != victims.end() && random.Chance(2, 3);
  if (replaced) victims = {*replaceable};
  std::erase_if(victims, [this](NodeId id) {
    SimDisk& disk = cluster_.node(id).disk();
    return disk.is_log_away() || !disk.holds_store() || !disk.identity().HasHistory();
  });
  if (victims.empty()) return false;
  for (const NodeId id : victims) {
    SimNode& node = cluster_.node(id);
    if (node.IsUp()) node.Crash(random.Chance(1, 2));
    node.disk().TakeLogAway();
    Fault own = fault;
    own.for_us =
        300 * kMs + static_cast<int64_t>(random.Below(static_cast<uint64_t>(fault.for_us)));
    const uint64_t refusals = node.missing_logs();
    Later(own, [this, own, id, replaced, random, refusals] {
      if (cluster_.node(id).missing_logs() > refusals) {
        cluster_.reached().Count(Rare::kMissingLogRefused);
      }
      FindLog(own, id, replaced, random);
    });
  }
  return true;
}

void Nemesis::FindLog(const Fault& fault, NodeId id, bool replaced, Random random) {
  SimNode& node = cluster_.node(id);
  // One that came up without its log has begun another: nobody may put the old one in its place.
  if (node.IsUp() || !node.disk().is_log_away()) return;
  if (replaced && MayDamage(id)) {
    node.ReplaceDisk();
    replacement_.Begin(id, random);
    cluster_.reached().Count(Rare::kMissingLogReplaced);
    return;
  }
  node.disk().GiveLogBack();
  cluster_.reached().Count(Rare::kMissingLogGivenBack);
}

}  // namespace jangada::sim
