// LastingFaults: makes nodes faulty until the nemesis heals everything. Clients still reach a
// faulty node unless its machine is off. One thread.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <string>

#include "tests/sim/cluster.h"
#include "tests/sim/nemesis.h"

namespace jangada::sim {

/// One line each in kLastingFaultNames, in the same order.
enum class LastingFault : uint8_t {
  kKilled,
  kPoweredOff,
  kFrozen,
  kCutOff,
  kCutOffTogether,  // the nodes with this fault still reach each other
  kDeaf,
  kMute,
  // The other nodes still get answers from a node with one of these.
  kStalledDisk,
  kFullDisk,
  kCount,
};
inline constexpr std::array<const char*, static_cast<size_t>(LastingFault::kCount)>
    kLastingFaultNames = {"killed", "powered off", "frozen",       "cut off",  "cut off together",
                          "deaf",   "mute",        "stalled disk", "full disk"};

using FaultyNodes = std::map<NodeId, LastingFault>;

class LastingFaults {
 public:
  LastingFaults(Cluster& cluster, Nemesis& nemesis) : cluster_(cluster), nemesis_(nemesis) {}

  /// REQUIRES: none of these nodes is faulty yet.
  void Strike(const FaultyNodes& victims);
  /// Before the nemesis heals the cluster.
  void End() { faulty_.clear(); }

  const FaultyNodes& faulty() const { return faulty_; }
  bool IsSound(NodeId node) const { return !faulty_.contains(node); }
  /// Whether the sound nodes get no answer from it.
  bool IsUnreachable(NodeId node) const {
    return !IsSound(node) && faulty_.at(node) < LastingFault::kStalledDisk;
  }
  std::string Describe() const;

 private:
  void CutLinks(NodeId node, LastingFault fault);
  void KeepDiskStalled(NodeId node);

  Cluster& cluster_;
  Nemesis& nemesis_;
  FaultyNodes faulty_;
};

}  // namespace jangada::sim
