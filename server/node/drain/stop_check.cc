#include "server/node/drain/stop_check.h"

#include <algorithm>
#include <memory>
#include <string>
#include <utility>

#include "server/broker/partition_calls.h"
#include "server/cluster/inspection.h"

namespace jangada::server {
namespace {

using Kind = StopObstacle::Kind;

/// Also how far, in time, a replica may be behind without being waited for.
constexpr int64_t kRoundUs = 50'000;

class Rounds : public std::enable_shared_from_this<Rounds> {
 public:
  Rounds(const StopCheck& check, Callback<StopVerdict> done)
      : check_(check), began_us_(check.executor.NowUs()), done_(std::move(done)) {}

  void Start() {
    view_.self = check_.broker.self();
    const ClusterMetadataPtr metadata = check_.broker.metadata();
    // JudgeController looks at the voters of the controller; this entry is for their lag.
    const raft::Membership controller = check_.controller.status().membership.membership;
    if (controller.IsVoter(view_.self)) {
      open_.push_back({.where = peer_calls::ControllerLog(),
                       .name = kControllerName,
                       .group = kControllerGroup,
                       .members = controller.voters});
    }
    for (const auto& topic : metadata->StoredTopics()) {
      for (const PartitionInfo& partition : topic->partitions) AddEntry(*topic, partition);
    }
    limit_ =
        check_.executor.After(check_.limit_us, [self = shared_from_this()] { self->Finish(); });
    BeginRound();
  }

 private:
  struct Entry {
    TopicPartition where;  // an InspectedName
    std::string name;      // for people
    GroupId group;
    std::vector<NodeId> members;
    bool in_trash = false;
    std::optional<StopGoals> goals = {};
    std::optional<StopObstacle> obstacle = StopObstacle{Kind::kNoLeader, {}};

    /// A deleted topic is waited for, but never needs an operator before a stop.
    void Set(const std::optional<StopObstacle>& found) {
      obstacle = found;
      if (in_trash && found && !found->Passes()) obstacle.reset();
    }
  };

  void AddEntry(const TopicInfo& topic, const PartitionInfo& partition) {
    std::vector<NodeId> members = partition.replicas;
    members.insert(members.end(), partition.leaving.begin(), partition.leaving.end());
    if (std::ranges::count(members, view_.self) == 0) return;
    const bool in_trash = topic.deleted_at_ms.has_value();
    open_.push_back({.where = InspectedName(topic, partition.partition),
                     .name = topic.name + "/" + std::to_string(partition.partition) +
                             (in_trash ? " (in the trash)" : ""),
                     .group = partition.group,
                     .members = std::move(members),
                     .in_trash = in_trash});
  }

  void BeginRound() {
    if (finished_) return;
    view_.nodes = check_.liveness.Nodes(check_.executor.NowUs());
    next_ = 0;
    AskMore();
  }

  void AskMore() {
    for (; next_ < open_.size() && unanswered_ < kInspectionsAtOnce; ++next_) {
      Entry& entry = open_[next_];
      if (const auto obstacle = JudgeVoters(view_, entry.group, entry.members)) {
        entry.Set(obstacle);
        continue;
      }
      ++unanswered_;
      auto on_answer = [self = shared_from_this(), &entry](Result<PartitionView> answer) {
        self->check_.executor.Post(
            [self, &entry, answer = std::move(answer)] { self->OnAnswer(entry, answer); });
      };
      if (entry.group == kControllerGroup) {
        check_.broker.InspectController(std::move(on_answer));
      } else {
        check_.broker.InspectPartition(entry.where, std::move(on_answer));
      }
    }
    if (unanswered_ == 0) EndRound();
  }

  void OnAnswer(Entry& entry, const Result<PartitionView>& answer) {
    if (finished_) return;
    if (answer.ok()) {
      const uint64_t furthest = FurthestIndex(*answer);
      StopGoals goals = entry.goals.value_or(StopGoals{.first = furthest, .recent = furthest});
      entry.Set(OrLedHere(JudgeReplicas(view_, *answer, goals), answer->leader));
      goals.recent = furthest;
      entry.goals = goals;
    } else if (IsGone(entry) || WasPurged(entry.where, answer.error())) {
      entry.obstacle.reset();
    } else {
      entry.obstacle = {Kind::kNoLeader, {}};
    }
    --unanswered_;
    AskMore();
  }

  /// Whether the partition was deleted since the check began.
  bool IsGone(const Entry& entry) const {
    return entry.group != kControllerGroup &&
           FindInspected(*check_.broker.metadata(), entry.where) == nullptr;
  }

  std::optional<StopObstacle> OrLedHere(std::optional<StopObstacle> found,
                                        std::optional<NodeId> leader) const {
    if (!check_.drained || leader != view_.self) return found;
    const StopObstacle led{Kind::kLedHere, {}};
    return std::min(found.value_or(led), led);
  }

  std::optional<StopObstacle> JudgeController() const {
    const raft::RaftStatus status = check_.controller.status();
    const raft::Membership& members = status.membership.membership;
    if (!members.IsVoter(view_.self)) return std::nullopt;
    for (const auto* voters : {&members.voters, &members.outgoing}) {
      if (const auto obstacle = JudgeVoters(view_, kControllerGroup, *voters)) return obstacle;
    }
    if (!status.leader) return StopObstacle{Kind::kNoLeader, {}};
    return OrLedHere(std::nullopt, status.leader);
  }

  void EndRound() {
    std::erase_if(open_, [](const Entry& entry) { return !entry.obstacle; });
    const auto passes = [](const std::optional<StopObstacle>& one) { return one && one->Passes(); };
    const bool waits =
        passes(JudgeController()) || std::ranges::any_of(open_, passes, &Entry::obstacle);
    if (!waits || check_.executor.NowUs() - began_us_ >= check_.patience_us) {
      check_.executor.Cancel(limit_);
      return Finish();
    }
    check_.executor.After(kRoundUs, [self = shared_from_this()] { self->BeginRound(); });
  }

  void Finish() {
    if (std::exchange(finished_, true)) return;
    StopObstacles obstacles;
    const std::optional<StopObstacle> of_controller = JudgeController();
    if (of_controller) obstacles[*of_controller].push_back(kControllerName);
    for (const Entry& entry : open_) {
      if (!entry.obstacle || (entry.group == kControllerGroup && of_controller)) continue;
      obstacles[*entry.obstacle].push_back(entry.name);
    }
    done_(VerdictOn(obstacles));
  }

  const StopCheck check_;
  const int64_t began_us_;
  Callback<StopVerdict> done_;
  StopView view_;
  std::vector<Entry> open_;  // shrinks only while no question is unanswered
  size_t next_ = 0;
  size_t unanswered_ = 0;
  Executor::TimerId limit_ = 0;
  bool finished_ = false;
};

}  // namespace

void RunStopCheck(const StopCheck& check, Callback<StopVerdict> done) {
  std::make_shared<Rounds>(check, std::move(done))->Start();
}

}  // namespace jangada::server
