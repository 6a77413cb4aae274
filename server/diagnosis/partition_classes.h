// PartitionClasses: folds the partitions that are in the same state on the same nodes into one
// entry of a report, so that a report of 10,000 partitions on three nodes has a handful. Pure.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "jangada/v1/status.pb.h"

namespace jangada::diagnosis {

class PartitionClasses {
 public:
  /// See NodeReport.PartitionClass.
  struct State {
    std::vector<int32_t> replicas;
    int32_t replication_factor = 0;
    int32_t leader = 0;
    std::vector<int32_t> lagging;
    std::vector<int32_t> damaged;
    bool moving = false;
    friend auto operator<=>(const State&, const State&) = default;
  };

  explicit PartitionClasses(v1::NodeReport& report) : report_(report) {
    report_.set_partitions_known(true);
  }

  void Add(const std::string& topic, State state) {
    std::ranges::sort(state.replicas);
    v1::NodeReport::PartitionClass*& entry = entries_[state];
    if (entry == nullptr) {
      entry = report_.add_partitions();
      entry->set_topic(topic);
      for (const int32_t node : state.replicas) entry->add_replicas(node);
      for (const int32_t node : state.lagging) entry->add_lagging(node);
      for (const int32_t node : state.damaged) entry->add_damaged(node);
      entry->set_replication_factor(state.replication_factor);
      entry->set_leader(state.leader);
      entry->set_moving(state.moving);
    }
    entry->set_count(entry->count() + 1);
  }

 private:
  v1::NodeReport& report_;
  std::map<State, v1::NodeReport::PartitionClass*> entries_;
};

}  // namespace jangada::diagnosis
