// CatchUpCheck: which of this node's replicas have not caught up, for its readiness. A follower
// cannot tell by itself, because a heartbeat names no commit index beyond what the follower holds.
// So the check asks the leaders: about every replica while the node is not ready, those in the
// trash included, and afterwards only about those that a leader reports as lagging. Nobody reports
// the lag of the controller's log, so it asks about that every few seconds. A replica has caught up
// once it holds what its leader held when it was asked, so load alone changes nothing. Runs on
// group 0's shard.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "base/executor.h"
#include "server/cluster/inspection.h"

namespace jangada::server {

class CatchUpCheck : public std::enable_shared_from_this<CatchUpCheck> {
 public:
  /// A replica that needs longer for its goal gets a new one, since the old one is no measure any
  /// more. Only then does it count against a node that is ready.
  static constexpr int64_t kPaceUs = 5'000'000;
  /// A replica whose leader does not answer for so long waits for other nodes, not for this one.
  static constexpr int64_t kAnswerPatienceUs = 30'000'000;

  struct Behind {
    size_t replicas = 0;  // of partitions
    bool controller = false;
  };

  /// `inspect` is also asked about peer_calls::ControllerLog(). `executor` outlives its answers.
  CatchUpCheck(Executor& executor, NodeId self, Inspector inspect)
      : executor_(executor), self_(self), inspect_(std::move(inspect)) {}

  /// Says what is known by now, and asks about the rest. `lagging`: the groups whose leaders report
  /// this node as lagging. `ready`: whether the node is, by the last look.
  Behind Look(const ClusterMetadata& metadata, const std::vector<GroupId>& lagging, bool ready);
  /// Begins no more rounds of questions.
  void Stop() { stopped_ = true; }

 private:
  struct Doubt {  // about one replica, until it has caught up
    TopicPartition name;
    bool is_required = false;  // the node does not become ready before the replica has caught up
    bool is_late = false;      // it has missed a goal
    int64_t answered_us = 0;   // the last answer, or the beginning of the doubt
    std::optional<uint64_t> goal = {};
    int64_t goal_since_us = 0;
  };

  void Raise(const ClusterMetadata& metadata, GroupId group, bool is_required);
  bool IsPlacedHere(const ClusterMetadata& metadata, GroupId group) const;
  void Ask();
  void OnAnswers(const std::vector<GroupId>& groups, const std::vector<TopicPartition>& names,
                 const std::vector<Result<PartitionView>>& answers);
  /// Whether the answer ends the doubt.
  bool Resolves(const Result<PartitionView>& answer, Doubt& doubt) const;

  // Constant after construction.
  Executor& executor_;
  const NodeId self_;
  const Inspector inspect_;

  std::map<GroupId, Doubt> doubts_;
  std::set<GroupId> required_;     // each was doubted once since the node was last ready
  int64_t controller_due_us_ = 0;  // when a ready node next doubts its copy of the controller's log
  bool asking_ = false;            // a round is under way, or its timer is set
  bool stopped_ = false;
};

}  // namespace jangada::server
