// Newcomers: the nodes that have joined, until they have what PlanReplacement gives them. That
// happens once, so it never undoes an operator's later moves. NodeInfo::replacing tells the next
// leader of the controller, and whoever waits for the node. Group 0's shard.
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
    for (const auto& [id, node] : metadata.nodes) {
      if (node.replacing && !node.removing) nodes_.insert(id);
    }
    for (; !nodes_.empty(); nodes_.erase(nodes_.begin())) {
      const NodeId node = *nodes_.begin();
      auto changes = PlanReplacement(metadata, candidates, node);
      if (!changes) break;
      if (!changes->empty()) {
        log::Info("moving replicas to a node that replaces another node={} partitions={}",
                  node.value(), changes->size());
        return record::ChangeReplicas{*std::move(changes)};
      }
      const NodeInfo* known = metadata.FindNode(node);
      if (known == nullptr || !known->replacing) continue;
      if (known->grpc.port == 0) break;  // this record must not overwrite its registration
      record::RegisterNode done{*known};
      done.node.replacing = false;
      return done;
    }
    return std::nullopt;
  }

 private:
  std::set<NodeId> nodes_;
};

}  // namespace jangada::server
