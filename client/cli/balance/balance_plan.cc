#include "client/cli/balance/balance_plan.h"

#include <algorithm>
#include <bit>
#include <optional>
#include <tuple>
#include <utility>

#include "client/cli/parser/values.h"

namespace jangada::client {
namespace {

using Partition = Layout::Partition;

/// Nodes that differ by less are even, and a replica that is smaller evens out nothing.
constexpr int64_t kLeastGapBytes = 1 << 20;
constexpr int64_t kLeastMoveBytes = 64 << 10;
/// Of a topic's smallest partitions, so many are tried in exchange for a large one.
constexpr size_t kExchangeTries = 256;

bool Holds(const Partition& partition, int32_t node) {
  return std::ranges::count(partition.replicas, node) > 0;
}

/// A layout that is changed step by step. Each step lowers a sum of squares of one goal and raises
/// that of no earlier goal, so every loop ends.
class BalancePlanner {
 public:
  explicit BalancePlanner(Layout layout)
      : layout_(std::move(layout)), original_(layout_.partitions) {
    for (const auto& [id, node] : layout_.nodes) {
      total_[id] = {};
      if (node.trouble.empty()) available_.push_back(id);
    }
    int64_t bytes = 0;
    for (Partition& partition : layout_.partitions) {
      // Else a few bytes would keep it from every node that holds more than its share.
      if (partition.bytes < kLeastMoveBytes) partition.bytes = 0;
      Topic& topic = topics_[partition.where.topic];
      topic.partitions.push_back(&partition);
      Count(topic, partition, 1);
      bytes += partition.bytes * std::ssize(partition.replicas);
    }
    for (auto& [name, topic] : topics_) {
      std::ranges::stable_sort(topic.partitions, std::greater(), &Partition::bytes);
    }
    before_ = total_;
    mean_bytes_ = bytes / std::max<int64_t>(std::ssize(available_), 1);
    tolerance_ = std::max(kLeastGapBytes, mean_bytes_ / 10);
  }

  /// The other topics count, but stay as they are.
  void Only(const std::vector<std::string>& names) {
    std::erase_if(topics_,
                  [&](const auto& topic) { return std::ranges::count(names, topic.first) == 0; });
  }

  void LevelReplicas() {
    while (Sweep(&BalancePlanner::Spread) || Sweep(&BalancePlanner::ShiftBytes) || LevelCounts()) {
    }
  }

  void LevelLeaders() {
    for (bool changed = true; changed;) {
      for (auto& [name, topic] : topics_) {
        while (std::ranges::any_of(
            available_, [&, &one = topic](int32_t node) { return ShedLeader(one, node); })) {
        }
      }
      changed = Sweep(&BalancePlanner::ShiftOddLeader);
    }
  }

  Status Resize(const std::string& name, size_t replicas) {
    Topic& topic = topics_[name];
    for (Partition* partition : topic.partitions) {
      while (partition->replicas.size() > replicas) DropReplica(topic, *partition);
      while (partition->replicas.size() < replicas) TRY(AddReplica(topic, *partition));
    }
    return {};
  }

  BalancePlan Plan() const {
    BalancePlan plan{.moves = {}, .before = before_, .after = total_};
    for (size_t i = 0; i < original_.size(); ++i) {
      const Partition& old = original_[i];
      const std::vector<int32_t>& now = layout_.partitions[i].replicas;
      const int64_t ignored_bytes = old.bytes - layout_.partitions[i].bytes;
      for (const int32_t node : old.replicas) plan.before[node].bytes += ignored_bytes;
      for (const int32_t node : now) plan.after[node].bytes += ignored_bytes;
      const int64_t copies =
          std::ranges::count_if(now, [&](int32_t node) { return !Holds(old, node); });
      if (copies == 0 && now.size() == old.replicas.size() && now[0] == old.replicas[0]) continue;
      plan.moves.push_back({old.where, old.replicas, now, copies, copies * old.bytes});
    }
    // By orders of magnitude, so that a topic's partitions mostly stay together.
    std::ranges::stable_sort(plan.moves, {}, [](const Move& move) {
      return std::pair(move.copies > 0,
                       std::bit_width(static_cast<uint64_t>(move.copy_bytes / kLeastMoveBytes)));
    });
    return plan;
  }

 private:
  struct Topic {
    std::vector<Partition*> partitions;  // the largest first
    std::map<int32_t, NodeLoad> load;
  };

  // ---- bookkeeping ----

  void Count(Topic& topic, const Partition& partition, int64_t by) {
    for (auto* load : {&topic.load, &total_}) {
      (*load)[partition.replicas.front()].leaders += by;
      for (const int32_t node : partition.replicas) {
        (*load)[node].replicas += by;
        (*load)[node].bytes += by * partition.bytes;
      }
    }
  }

  template <class Edit>
  void Change(Topic& topic, Partition& partition, Edit edit) {
    Count(topic, partition, -1);
    edit(partition.replicas);
    Count(topic, partition, 1);
  }

  void Replace(Topic& topic, Partition& partition, int32_t from, int32_t to) {
    Change(topic, partition, [&](auto& nodes) { std::ranges::replace(nodes, from, to); });
  }

  void Prefer(Topic& topic, Partition& partition, int32_t leader) {
    Change(topic, partition,
           [&](auto& nodes) { std::iter_swap(nodes.begin(), std::ranges::find(nodes, leader)); });
  }

  /// Tries one step on each partition. True: one was made.
  bool Sweep(bool (BalancePlanner::*step)(Topic&, Partition&)) {
    bool changed = false;
    for (auto& [name, topic] : topics_) {
      for (Partition* partition : topic.partitions) changed |= (this->*step)(topic, *partition);
    }
    return changed;
  }

  // ---- what is allowed ----

  /// The replicas in the rack of `node`, but for `except`. A node without a rack is one of its own.
  int64_t RackMates(const Partition& partition, int32_t node, int32_t except) const {
    const std::string& rack = layout_.nodes.at(node).view.rack;
    if (rack.empty()) return 0;
    return std::ranges::count_if(partition.replicas, [&](int32_t other) {
      return other != except && layout_.nodes.at(other).view.rack == rack;
    });
  }

  int64_t RackGain(const Partition& partition, int32_t from, int32_t to) const {
    return RackMates(partition, from, from) - RackMates(partition, to, from);
  }

  bool MayLead(int32_t id) const {
    const Layout::Node& node = layout_.nodes.at(id);
    return node.trouble.empty() && !node.view.disk_full;
  }

  bool MayTake(const Partition& partition, int32_t node) const {
    const int64_t gained = total_.at(node).bytes + partition.bytes - before_.at(node).bytes;
    return !Holds(partition, node) && MayLead(node) &&
           gained <= layout_.nodes.at(node).view.disk_free_bytes / 2;
  }

  bool MayMove(const Partition& partition, int32_t from, int32_t to) const {
    return Holds(partition, from) && MayTake(partition, to) && RackGain(partition, from, to) >= 0;
  }

  // ---- replicas ----

  /// Moves a replica to a rack with fewer of this partition, or a node with fewer of this topic.
  bool Spread(Topic& topic, Partition& partition) {
    std::tuple<int64_t, int64_t, int64_t, int64_t, int32_t, int32_t> best{};
    for (const int32_t from : partition.replicas) {
      const bool is_crowded = RackMates(partition, from, from) > 0;
      const int64_t held = topic.load[from].replicas;
      if (held < 2 && !is_crowded) continue;
      for (const int32_t to : available_) {
        const int64_t gap = held - topic.load[to].replicas;
        if ((gap < 2 && !is_crowded) || !MayMove(partition, from, to)) continue;
        best = std::max(best, {RackGain(partition, from, to), gap,
                               (total_[from].bytes - total_[to].bytes) / (tolerance_ / 2),
                               total_[from].replicas - total_[to].replicas, from, to});
      }
    }
    const auto [racks, replicas, bytes, count, from, to] = best;
    if (racks == 0 && replicas < 2) return false;
    Replace(topic, partition, from, to);
    return true;
  }

  bool Narrows(int64_t gap, int64_t bytes) const {
    return bytes >= kLeastMoveBytes && bytes <= gap - tolerance_ / 2;
  }

  /// Moves a replica to a node with fewer bytes; in exchange for a smaller one where the topic
  /// would otherwise become uneven.
  bool ShiftBytes(Topic& topic, Partition& partition) {
    std::vector<std::tuple<int64_t, int32_t, int32_t>> gaps;
    for (const int32_t from : partition.replicas) {
      for (const int32_t to : available_) {
        const int64_t gap = total_[from].bytes - total_[to].bytes;
        if (gap > tolerance_ && MayMove(partition, from, to)) gaps.emplace_back(gap, from, to);
      }
    }
    std::ranges::sort(gaps, std::greater());
    for (const auto& [gap, from, to] : gaps) {
      if (topic.load[from].replicas <= topic.load[to].replicas || !Narrows(gap, partition.bytes)) {
        Partition* const smaller = FindExchange(topic, partition, from, to);
        if (smaller == nullptr) continue;
        Replace(topic, *smaller, to, from);
      }
      Replace(topic, partition, from, to);
      return true;
    }
    return false;
  }

  Partition* FindExchange(const Topic& topic, const Partition& large, int32_t from,
                          int32_t to) const {
    const int64_t gap = total_.at(from).bytes - total_.at(to).bytes;
    for (size_t i = 1; i <= std::min(topic.partitions.size(), kExchangeTries); ++i) {
      Partition* const small = topic.partitions[topic.partitions.size() - i];
      const int64_t difference = large.bytes - small->bytes;
      if (difference <= large.bytes / 4) break;  // not worth two copies
      if (Narrows(gap, difference) && MayMove(*small, to, from)) return small;
    }
    return nullptr;
  }

  /// Moves replicas to nodes that have fewer in all, the smallest first. Wide gaps come before
  /// narrow ones, so that no node gives away what it must then get back from another.
  bool LevelCounts() {
    std::vector<std::pair<Topic*, Partition*>> partitions;
    for (auto& [name, topic] : topics_) {
      for (Partition* partition : topic.partitions) partitions.emplace_back(&topic, partition);
    }
    std::ranges::stable_sort(partitions, {}, [this](const auto& one) {
      return original_[static_cast<size_t>(one.second - layout_.partitions.data())].bytes;
    });
    const auto replicas_of = [this](int32_t node) { return total_[node].replicas; };
    bool changed = false;
    for (int64_t gap = std::ssize(partitions) + 2; gap >= 2 && !available_.empty();
         gap = gap == 3 ? 2 : gap / 2) {
      const int64_t fewest = replicas_of(std::ranges::min(available_, {}, replicas_of));
      for (const auto& [topic, partition] : partitions) {
        if (replicas_of(std::ranges::max(partition->replicas, {}, replicas_of)) >= fewest + gap) {
          changed |= ShiftCount(*topic, *partition, gap);
        }
      }
    }
    return changed;
  }

  bool ShiftCount(Topic& topic, Partition& partition, int64_t least_gap) {
    std::tuple<int64_t, int32_t, int32_t> best{};
    for (const int32_t from : partition.replicas) {
      for (const int32_t to : available_) {
        const int64_t gap = total_[from].replicas - total_[to].replicas;
        if (gap >= least_gap && topic.load[from].replicas > topic.load[to].replicas &&
            KeepsBytesEven(partition.bytes, from, to) && MayMove(partition, from, to)) {
          best = std::max(best, {gap, from, to});
        }
      }
    }
    const auto [gap, from, to] = best;
    if (gap > 0) Replace(topic, partition, from, to);
    return gap > 0;
  }

  /// Whether moving so many bytes widens no gap, or leaves both nodes close to the mean. The sum
  /// of squares of this goal counts only what lies beyond half the tolerance.
  bool KeepsBytesEven(int64_t bytes, int32_t from, int32_t to) const {
    const int64_t left = total_.at(from).bytes - bytes;
    const int64_t reached = total_.at(to).bytes + bytes;
    return bytes == 0 || reached <= total_.at(from).bytes ||
           (left >= mean_bytes_ - tolerance_ / 2 && reached <= mean_bytes_ + tolerance_ / 2);
  }

  Status AddReplica(Topic& topic, Partition& partition) {
    std::vector<int32_t> nodes = available_;
    std::erase_if(nodes, [&](int32_t node) { return !MayTake(partition, node); });
    if (nodes.empty()) return NoNodeFor(partition);
    const int32_t best = std::ranges::min(nodes, {}, [&](int32_t node) {
      return std::tuple(RackMates(partition, node, node), topic.load[node].replicas,
                        total_[node].bytes, total_[node].replicas);
    });
    Change(topic, partition, [&](auto& replicas) { replicas.push_back(best); });
    return {};
  }

  void DropReplica(Topic& topic, Partition& partition) {
    const int32_t worst = std::ranges::max(partition.replicas, {}, [&](int32_t node) {
      return std::tuple(!layout_.nodes.at(node).view.live, !MayLead(node),
                        RackMates(partition, node, node), topic.load[node].replicas,
                        node != partition.replicas[0], total_[node].bytes);
    });
    Change(topic, partition, [&](auto& replicas) { std::erase(replicas, worst); });
  }

  Error NoNodeFor(const Partition& partition) const {
    std::vector<std::string> reasons;
    for (const auto& [id, node] : layout_.nodes) {
      if (Holds(partition, id)) continue;
      reasons.push_back("node " + std::to_string(id) + " is " +
                        (node.trouble.empty() ? "short of disk space" : node.trouble));
    }
    return {ErrorCode::kFailedPrecondition,
            "no node can take another replica of " + partition.where.topic + " (" +
                Joined(reasons, ", ") + "): put that right, or add a node"};
  }

  // ---- leaders ----

  /// Passes one leadership of `start` to a node that leads at least two fewer of the topic. They
  /// may share no partition, so this is a breadth-first search for a chain of hand-overs.
  bool ShedLeader(Topic& topic, int32_t start) {
    const int64_t led = topic.load[start].leaders;
    const auto has_fewer = [&](int32_t node) {
      return topic.load[node].leaders + 2 <= led && MayLead(node);
    };
    if (led < 2 || std::ranges::none_of(available_, has_fewer)) return false;
    std::map<int32_t, Partition*> reached_by{{start, nullptr}};
    std::vector<int32_t> queue{start};
    for (size_t i = 0; i < queue.size(); ++i) {
      for (Partition* partition : topic.partitions) {
        if (partition->replicas[0] != queue[i]) continue;
        for (const int32_t node : partition->replicas) {
          if (MayLead(node) && reached_by.emplace(node, partition).second) queue.push_back(node);
        }
        if (queue.size() >= layout_.nodes.size()) break;
      }
    }
    int32_t node =
        std::ranges::min(queue, {}, [&](int32_t one) { return topic.load[one].leaders; });
    if (!has_fewer(node)) return false;
    while (Partition* const partition = reached_by[node]) {
      Prefer(topic, *partition, std::exchange(node, partition->replicas[0]));
    }
    return true;
  }

  /// What is left where a topic does not divide evenly goes to the nodes that lead least in all.
  bool ShiftOddLeader(Topic& topic, Partition& partition) {
    const int32_t from = partition.replicas[0];
    for (const int32_t to : partition.replicas) {
      if (MayLead(to) && topic.load[to].leaders < topic.load[from].leaders &&
          total_[to].leaders + 2 <= total_[from].leaders) {
        Prefer(topic, partition, to);
        return true;
      }
    }
    return false;
  }

  Layout layout_;
  const std::vector<Partition> original_;
  std::vector<int32_t> available_;
  std::map<std::string, Topic> topics_;  // those that may change
  std::map<int32_t, NodeLoad> total_;
  std::map<int32_t, NodeLoad> before_;
  int64_t mean_bytes_ = 0;
  int64_t tolerance_ = 0;
};

}  // namespace

BalancePlan PlanBalance(Layout layout, const std::vector<std::string>& topics, bool leaders_only) {
  BalancePlanner planner(std::move(layout));
  if (!topics.empty()) planner.Only(topics);
  if (!leaders_only) planner.LevelReplicas();
  planner.LevelLeaders();
  return planner.Plan();
}

Result<BalancePlan> PlanReplicas(Layout layout, const std::vector<std::string>& topics,
                                 int32_t replicas) {
  if (replicas > std::ssize(layout.nodes)) {
    return Error{ErrorCode::kInvalidArgument,
                 Counted(replicas, "replica") + " need as many nodes, and the cluster has " +
                     std::to_string(layout.nodes.size()) + ": ask for fewer, or add nodes"};
  }
  BalancePlanner planner(std::move(layout));
  planner.Only(topics);
  for (const std::string& topic : topics) TRY(planner.Resize(topic, static_cast<size_t>(replicas)));
  if (!planner.Plan().moves.empty()) planner.LevelLeaders();
  return planner.Plan();
}

}  // namespace jangada::client
