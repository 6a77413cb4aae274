#include "server/node/drain/stop_check.h"

#include <algorithm>
#include <memory>
#include <utility>

namespace jangada::server {
namespace {

using Kind = StopObstacle::Kind;

/// Also how far, in time, a replica may be behind the majority.
constexpr int64_t kRoundUs = 50'000;
constexpr size_t kQuestionsAtOnce = 64;

class Rounds : public std::enable_shared_from_this<Rounds> {
 public:
  Rounds(const StopCheck& check, Callback<StopVerdict> done)
      : check_(check), began_us_(check.executor.NowUs()), done_(std::move(done)) {}

  void Start() {
    view_.self = check_.broker.self();
    const ClusterMetadataPtr metadata = check_.broker.metadata();
    for (const auto& [name, topic] : metadata->topics) {
      for (const PartitionInfo& partition : topic->partitions) {
        std::vector<NodeId> members = partition.replicas;
        members.insert(members.end(), partition.leaving.begin(), partition.leaving.end());
        if (std::ranges::count(members, view_.self) == 0) continue;
        open_.push_back({{name, partition.partition}, partition.group, std::move(members)});
      }
    }
    limit_ =
        check_.executor.After(check_.limit_us, [self = shared_from_this()] { self->Finish(); });
    BeginRound();
  }

 private:
  struct Entry {
    TopicPartition where;
    GroupId group;
    std::vector<NodeId> members;
    std::optional<uint64_t> goal = {};  // what the majority held a round ago
    std::optional<StopObstacle> obstacle = StopObstacle{Kind::kNoLeader, {}};
  };

  void BeginRound() {
    if (finished_) return;
    view_.nodes = check_.liveness.Nodes(check_.executor.NowUs());
    next_ = 0;
    AskMore();
  }

  void AskMore() {
    for (; next_ < open_.size() && unanswered_ < kQuestionsAtOnce; ++next_) {
      Entry& entry = open_[next_];
      if (const auto obstacle = JudgeVoters(view_, entry.group, entry.members)) {
        entry.obstacle = obstacle;
        continue;
      }
      ++unanswered_;
      check_.broker.InspectPartition(
          entry.where, [self = shared_from_this(), &entry](Result<PartitionView> answer) {
            self->check_.executor.Post(
                [self, &entry, answer = std::move(answer)] { self->OnAnswer(entry, answer); });
          });
    }
    if (unanswered_ == 0) EndRound();
  }

  void OnAnswer(Entry& entry, const Result<PartitionView>& answer) {
    if (finished_) return;
    if (answer.ok()) {
      const uint64_t reached = MajorityIndex(*answer);
      entry.obstacle =
          OrLedHere(JudgeReplicas(view_, *answer, entry.goal.value_or(reached)), answer->leader);
      entry.goal = reached;
    } else if (check_.broker.metadata()->FindTopic(entry.where.topic) == nullptr) {
      entry.obstacle.reset();  // deleted meanwhile
    } else {
      entry.obstacle = {Kind::kNoLeader, {}};
    }
    --unanswered_;
    AskMore();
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
    if (const auto obstacle = JudgeController()) obstacles[*obstacle].push_back(kControllerName);
    for (const Entry& entry : open_) {
      if (!entry.obstacle) continue;
      obstacles[*entry.obstacle].push_back(entry.where.topic + "/" +
                                           std::to_string(entry.where.partition));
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
