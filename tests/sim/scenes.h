// Scenes: faults of several steps, each of which waits for the effect of the one before. They reach
// situations that independent faults reach in hardly one world of hundreds. A scene judges nothing:
// the checkers do. One scene plays at a time, and it ends early if a step takes too long. One
// thread.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <set>
#include <vector>

#include "base/random.h"
#include "raft/message.h"
#include "tests/sim/reached.h"
#include "tests/sim/swarm.h"

namespace jangada::sim {

class Cluster;

class Scenes {
 public:
  /// Cuts all links from and to the node for so long.
  using Isolate = std::function<void(NodeId node, int64_t for_us)>;

  Scenes(Cluster& cluster, const Swarm& swarm, Isolate isolate);

  /// False: another scene is playing, or the cluster is in no state for it.
  bool Play(FaultKind kind, Random random);
  /// Ends the scene that is playing. Messages that it holds back are lost.
  void End();

 private:
  /// Called again and again until it returns true.
  using Step = std::function<bool()>;
  /// The partition that a scene plays in, as it was when the scene began.
  struct Stage {
    server::TopicPartition where;
    GroupId group;
    NodeId leader;
    std::vector<NodeId> followers;  // the other voters, shuffled
  };

  std::optional<Stage> FindStage(const server::TopicPartition& where, Random& random);
  std::deque<Step> LateReplies();
  std::deque<Step> ElectionAfterFullTrim();
  std::deque<Step> VotersBehindLearners(Random& random);

  static Step Do(std::function<void()> action);
  Step Wait(int64_t us);
  Step Count(Rare rare);
  Step MoveTo(const std::vector<NodeId>& replicas);
  void AskForEnd();
  void AppendAndDeleteAll();
  void DeliverHeldReplies();
  /// The replica on the node that led when the scene began; nullptr: it does not lead any more.
  server::Replica* Leader();

  void Advance();
  /// True: the message does not travel now.
  bool Intercept(GroupId group, const raft::Message& message);

  Cluster& cluster_;
  const Swarm& swarm_;
  const Isolate isolate_;
  const int64_t election_us_;

  Stage stage_;
  std::deque<Step> steps_;  // empty: no scene is playing
  int64_t step_deadline_us_ = 0;
  std::set<NodeId> starved_;  // of the stage's group, only heartbeats reach these nodes
  bool holds_replies_ = false;
  std::vector<raft::Message> held_replies_;
};

}  // namespace jangada::sim
