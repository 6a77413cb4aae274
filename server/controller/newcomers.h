// Newcomers: the nodes that joined under this leader of the controller, until they have what
// PlanReplacement gives them. Soft state: it happens once, so it never undoes an operator's later
// moves, and after a change of leader `jangada cluster balance` does the rest. Group 0's shard.
#pragma once

#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "base/log.h"
#include "server/controller/placement.h"

namespace jangada::server {

class Newcomers {
 public:
  void Add(NodeId node) { nodes_.insert(node); }
  void Clear() { nodes_.clear(); }

  std::optional<record::Body> NextTask(const ClusterMetadata& metadata,
                                       const std::vector<Candidate>& candidates) {
    for (; !nodes_.empty(); nodes_.erase(nodes_.begin())) {
      const NodeId node = *nodes_.begin();
      auto changes = PlanReplacement(metadata, candidates, node);
      if (!changes) break;
      if (changes->empty()) continue;
      log::Info("moving replicas to a node that replaces another node={} partitions={}",
                node.value(), changes->size());
      return record::ChangeReplicas{*std::move(changes)};
    }
    return std::nullopt;
  }

 private:
  std::set<NodeId> nodes_;
};

}  // namespace jangada::server
