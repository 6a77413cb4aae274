// PartitionClasses: folds the partitions that are in the same state on the same nodes into one
// entry of a report, so that a report of 10,000 partitions on three nodes has a handful. The
// first topics with one or two replicas have entries of their own, so that status can name them.
// Pure.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "jangada/v1/status.pb.h"

namespace jangada::diagnosis {

class PartitionClasses {
 public:
  /// How many topics with one replica have entries of their own, and how many with two.
  static constexpr size_t kNamedTopics = 10;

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
    v1::NodeReport::PartitionClass*& entry =
        entries_[{state, IsNamed(topic, state.replication_factor) ? topic : std::string()}];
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
  bool IsNamed(const std::string& topic, int32_t replication_factor) {
    if (replication_factor > 2) return false;
    std::set<std::string>& named = named_[replication_factor];
    if (named.size() < kNamedTopics) named.insert(topic);
    return named.contains(topic);
  }

  v1::NodeReport& report_;
  std::map<std::pair<State, std::string>, v1::NodeReport::PartitionClass*> entries_;
  std::map<int32_t, std::set<std::string>> named_;  // by replication factor
};

}  // namespace jangada::diagnosis
