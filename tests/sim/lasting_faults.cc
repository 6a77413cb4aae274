#include "tests/sim/lasting_faults.h"

#include "base/log.h"
#include "tests/sim/durations.h"

namespace jangada::sim {

void LastingFaults::Strike(const FaultyNodes& victims) {
  faulty_.insert(victims.begin(), victims.end());
  log::Warn("==== lasting faults: {}", Describe());
  for (const auto& [id, fault] : victims) {
    SimNode& node = cluster_.node(id);
    switch (fault) {
      case LastingFault::kKilled:
      case LastingFault::kPoweredOff:
        nemesis_.KeepDown(id);
        cluster_.client_network().Cut(id, fault == LastingFault::kPoweredOff);
        if (node.IsUp()) node.Crash(fault == LastingFault::kPoweredOff);
        break;
      case LastingFault::kFrozen: node.Pause(); break;
      case LastingFault::kStalledDisk: KeepDiskStalled(id); break;
      case LastingFault::kFullDisk: node.disk().SetFree(0); break;
      default: CutLinks(id, fault);
    }
  }
}

void LastingFaults::CutLinks(NodeId node, LastingFault fault) {
  for (const NodeId other : cluster_.ids()) {
    const bool is_together =
        fault == LastingFault::kCutOffTogether && !IsSound(other) && faulty_.at(other) == fault;
    if (other == node || is_together) continue;
    if (fault != LastingFault::kDeaf) cluster_.network().Cut(node, other);
    if (fault != LastingFault::kMute) cluster_.network().Cut(other, node);
  }
}

/// A hang cannot be taken back, so a short one is extended before it ends.
void LastingFaults::KeepDiskStalled(NodeId node) {
  if (IsSound(node)) return;
  cluster_.node(node).HangDisk(kSecond);
  cluster_.world().After(kSecond / 2, [this, node] { KeepDiskStalled(node); });
}

std::string LastingFaults::Describe() const {
  std::string text;
  for (const auto& [id, fault] : faulty_) {
    text += (text.empty() ? "node " : ", node ") + std::to_string(id.value()) + " (" +
            kLastingFaultNames[static_cast<size_t>(fault)] + ")";
  }
  return text;
}

}  // namespace jangada::sim
