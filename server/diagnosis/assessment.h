// Assessment: the evidence weighed, without words: the state of each node, the links that are
// broken, and what follows for the partitions. Points into its Evidence. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <utility>
#include <vector>

#include "server/diagnosis/diagnose.h"
#include "server/diagnosis/slowness.h"

namespace jangada::diagnosis {

using Member = v1::NodeReport::Member;
using PartitionClass = v1::NodeReport::PartitionClass;
using Nodes = std::set<int32_t>;
/// Pairs of nodes, the lower id first, with the age of what is wrong between them.
using Links = std::map<std::pair<int32_t, int32_t>, int64_t>;

enum class NodeState {
  kUp,
  kStarting,      // runs since a moment ago, and has not met all others
  kUnregistered,  // was added, and has not joined
  kDown,          // its machine refuses connections
  kSilent,        // answers neither nodes nor clients
  kDataLost,      // came back with an empty disk, or with another cluster's
  kOtherTls,      // runs, but its TLS and that of the others do not go together
  kHung,          // answers, but one of its shards does not run
  kCutOff,        // runs, but no working link leads to it
};

struct NodeFacts {
  NodeState state = NodeState::kUp;
  const Member* member = nullptr;                  // as the view has it
  const Member* condition = nullptr;               // as it says itself, or else as the view has it
  const v1::NodeReport* report = nullptr;          // its own; nullptr: none
  const Probe* probe = nullptr;                    // nullptr: it was not asked
  v1::Reach reach = v1::REACH_UNSPECIFIED;         // the best of all attempts
  v1::Reach client_reach = v1::REACH_UNSPECIFIED;  // the caller's, directly or by forwarding
  int64_t unheard_for_ms = kUnknownAge;            // the longest that any node reports
  bool never_heard = false;                        // by the node that reports it
  bool heard = false;                              // by some other node
  bool takes_part = false;                         // in elections and acknowledgements
};

struct PartitionFacts {
  const PartitionClass* partitions = nullptr;
  bool has_majority = false;  // enough replicas could elect a leader
  bool led = false;
  bool read_only = false;
  bool short_of_replicas = false;
  bool at_risk = false;
};

struct Assessment {
  const v1::NodeReport& view;
  std::map<int32_t, NodeFacts> nodes;
  Links broken_links;  // between nodes that run
  Slowness slow;
  std::vector<PartitionFacts> partitions;

  Nodes NodesIn(NodeState state) const;
  size_t CountTakingPart() const;
  /// Of the controller's voters; of all nodes where the asked one does not name them.
  bool HasMajority() const;
  v1::PartitionCounts Counts() const;
};

Assessment Assess(const Evidence& evidence);

}  // namespace jangada::diagnosis
