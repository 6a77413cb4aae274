#include "tests/sim/scenes.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "base/check.h"
#include "storage/record_batch/record_batch.h"
#include "tests/sim/choice.h"
#include "tests/sim/cluster.h"

namespace jangada::sim {
namespace {

constexpr int64_t kSceneTickUs = 5'000;
constexpr int64_t kStepPatienceUs = 4'000'000;

}  // namespace

Scenes::Scenes(Cluster& cluster, const Swarm& swarm, Isolate isolate)
    : cluster_(cluster),
      swarm_(swarm),
      isolate_(std::move(isolate)),
      election_us_(swarm.config.raft.election_timeout_ms * 1000) {}

bool Scenes::Play(FaultKind kind, Random random) {
  if (!steps_.empty()) return false;
  // LeaderProber asks only the leaders of the clients' topics.
  const server::TopicPartition where = kind == FaultKind::kLateReplies
                                           ? OneOf(PartitionsOf(swarm_.topics), random)
                                           : server::TopicPartition{kIdleTopic, 0};
  std::optional<Stage> stage = FindStage(where, random);
  if (!stage) return false;
  stage_ = *std::move(stage);
  if (kind == FaultKind::kLateReplies) steps_ = LateReplies();
  if (kind == FaultKind::kFullTrim) steps_ = ElectionAfterFullTrim();
  if (kind == FaultKind::kStalledMove) steps_ = VotersBehindLearners(random);
  if (steps_.empty()) return false;
  cluster_.network().SetInterceptor(std::bind_front(&Scenes::Intercept, this));
  step_deadline_us_ = cluster_.world().now_us() + kStepPatienceUs;
  Advance();
  return true;
}

void Scenes::End() {
  cluster_.network().SetInterceptor(nullptr);
  steps_.clear();
  starved_.clear();
  holds_replies_ = false;
  held_replies_.clear();
}

std::optional<Scenes::Stage> Scenes::FindStage(const server::TopicPartition& where,
                                               Random& random) {
  const auto topic = cluster_.Metadata()->FindTopic(where.topic);
  if (topic == nullptr) return std::nullopt;
  const GroupId group = topic->partitions[static_cast<size_t>(where.partition)].group;
  const std::optional<NodeId> leader = cluster_.LeaderOf(group);
  std::optional<std::vector<NodeId>> voters = cluster_.VotersOf(group);
  if (!leader || !voters || voters->size() < 3) return std::nullopt;
  std::erase(*voters, *leader);
  return Stage{where, group, *leader, Shuffled(*voters, random)};
}

void Scenes::Advance() {
  const int64_t now_us = cluster_.world().now_us();
  while (!steps_.empty() && steps_.front()()) {
    steps_.pop_front();
    step_deadline_us_ = now_us + kStepPatienceUs;
  }
  if (steps_.empty() || now_us >= step_deadline_us_) return End();
  cluster_.world().After(kSceneTickUs, [this] { Advance(); });
}

bool Scenes::Intercept(GroupId group, const raft::Message& message) {
  if (group != stage_.group) return false;
  if (holds_replies_ && message.to == stage_.leader &&
      std::holds_alternative<raft::HeartbeatReply>(message.body)) {
    held_replies_.push_back(message);
    return true;
  }
  return starved_.contains(message.to) && !std::holds_alternative<raft::Heartbeat>(message.body);
}

// ---- the scenes ----

/// The followers' replies to a round of heartbeats are delayed. The leader is paused and replaced,
/// goes on without knowing that, takes new reads, and then gets the replies. They must confirm no
/// read that came after their round.
std::deque<Scenes::Step> Scenes::LateReplies() {
  const auto all_replied = [this] {
    return std::ranges::all_of(stage_.followers, [this](NodeId follower) {
      return std::ranges::count(held_replies_, follower, &raft::Message::from) > 0;
    });
  };
  const auto is_deposed = [this] {
    const server::Replica* const leader = Leader();
    return leader != nullptr &&
           leader->status().term < cluster_.checker().newest_term(stage_.group);
  };
  return {Do([this] {
            holds_replies_ = true;
            AskForEnd();
          }),
          all_replied,
          Do([this] {
            isolate_(stage_.leader, 4 * election_us_);
            cluster_.node(stage_.leader).Pause();
          }),
          Wait(3 * election_us_),
          Do([this] { cluster_.node(stage_.leader).Resume(); }),
          Wait(4 * kSceneTickUs),
          is_deposed,
          Do([this] { DeliverHeldReplies(); }),
          Count(Rare::kLateReplyToDeposedLeader)};
}

/// One follower misses the last record of an idle topic. Another one trims its whole log, and the
/// leader is cut off. The first follower asks for votes, and the empty log is newer than its own.
std::deque<Scenes::Step> Scenes::ElectionAfterFullTrim() {
  const auto is_trimmed = [this, before = cluster_.checker().committed(stage_.group)] {
    const raft::IndexRange held = cluster_.checker().Held(stage_.followers.back(), stage_.group);
    return held.empty() && held.last > before;
  };
  return {Do([this] {
            starved_ = {stage_.followers.front()};
            AppendAndDeleteAll();
          }),
          is_trimmed, Do([this] { isolate_(stage_.leader, 4 * election_us_); }),
          Count(Rare::kElectionAfterFullTrim), Wait(3 * election_us_)};
}

/// Two of four voters get no entries, so the addition of a learner is not committed. Then the
/// partition is moved to three nodes, of which two are in sync. That change must wait.
std::deque<Scenes::Step> Scenes::VotersBehindLearners(Random& random) {
  constexpr int64_t kReconcilerRoundsUs = 600'000;
  std::vector<NodeId> nodes = stage_.followers;
  nodes.insert(nodes.begin(), stage_.leader);
  for (const NodeId id : Shuffled(cluster_.ids(), random)) {
    if (std::ranges::count(nodes, id) == 0) nodes.push_back(id);
  }
  if (nodes.size() < 5) return {};
  const auto first = [&nodes](int count) {
    return std::vector<NodeId>(nodes.begin(), nodes.begin() + count);
  };
  const auto are_voters = [this, four = first(4)] {
    const auto voters = cluster_.VotersOf(stage_.group);
    return voters && std::ranges::is_permutation(*voters, four);
  };
  const auto is_adding_learner = [this] {
    const server::Replica* const leader = Leader();
    return leader != nullptr && !leader->status().membership_committed &&
           !leader->status().membership.membership.learners.empty();
  };
  return {MoveTo(first(4)),
          are_voters,
          Do([this, nodes] { starved_ = {nodes[2], nodes[3]}; }),
          MoveTo(first(5)),
          is_adding_learner,
          MoveTo(first(3)),
          Wait(kReconcilerRoundsUs),
          is_adding_learner,
          Count(Rare::kVotersBehindLearners)};
}

// ---- steps ----

Scenes::Step Scenes::Do(std::function<void()> action) {
  return [action = std::move(action)] {
    action();
    return true;
  };
}

Scenes::Step Scenes::Wait(int64_t us) {
  CHECK_LT(us, kStepPatienceUs);
  return [left_us = us]() mutable { return (left_us -= kSceneTickUs) < 0; };
}

Scenes::Step Scenes::Count(Rare rare) {
  return Do([this, rare] { cluster_.reached().Count(rare); });
}

Scenes::Step Scenes::MoveTo(const std::vector<NodeId>& replicas) {
  return Do([this, replicas] {
    cluster_.client_network().Ask<Unit>(
        stage_.leader, kStepPatienceUs,
        [where = stage_.where, replicas](server::Broker& broker, Callback<Result<Unit>> reply) {
          broker.MovePartition(where, replicas, AsUnit(std::move(reply)));
        },
        [](const Result<Unit>&) {});
  });
}

/// The read makes the leader send a round of heartbeats.
void Scenes::AskForEnd() {
  using Listed = Result<server::ListedOffset>;
  cluster_.client_network().Ask<server::ListedOffset>(
      stage_.leader, kStepPatienceUs,
      [where = stage_.where](server::Broker& broker, Callback<Listed> reply) {
        broker.ListOffset(where, server::kLatestOffset, std::move(reply));
      },
      [](const Listed&) {});
}

void Scenes::AppendAndDeleteAll() {
  using Produced = Result<server::ProduceResult>;
  storage::BatchBuilder builder;
  builder.Add({.offset = 0,
               .timestamp_ms = NodeClock::kEpochMs,
               .key = std::nullopt,
               .value = "soon deleted",
               .headers = {}});
  cluster_.client_network().Ask<server::ProduceResult>(
      stage_.leader, kStepPatienceUs,
      [where = stage_.where, batch = Bytes(builder.Build().value())](server::Broker& broker,
                                                                     Callback<Produced> reply) {
        broker.Produce({.where = where, .batch = batch}, std::move(reply));
      },
      [this, stage = stage_](const Produced& produced) {
        if (!produced.ok()) return;
        cluster_.client_network().Ask<int64_t>(
            stage.leader, kStepPatienceUs,
            [where = stage.where, end = produced->base_offset + 1](
                server::Broker& broker, Callback<Result<int64_t>> reply) {
              broker.DeleteRecords(where, end, std::move(reply));
            },
            [](const Result<int64_t>&) {});
      });
}

/// REQUIRES: the leader's node is up.
void Scenes::DeliverHeldReplies() {
  server::PeerSink& sink = cluster_.node(stage_.leader).services().sink();
  for (raft::Message& reply : std::exchange(held_replies_, {})) {
    sink.OnPeerMessage(stage_.group, std::move(reply));
  }
}

server::Replica* Scenes::Leader() {
  SimNode& node = cluster_.node(stage_.leader);
  server::Replica* const replica = node.IsUp() ? node.FindReplica(stage_.group) : nullptr;
  return replica != nullptr && replica->IsReadyLeader() ? replica : nullptr;
}

}  // namespace jangada::sim
