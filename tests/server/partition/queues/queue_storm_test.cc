// Seeded runs of one partition of a queue: workers accept, release, reject and forget records,
// while nodes crash and are cut off, and the target of dead letters fails. JANGADA_QUEUE_SEEDS=N
// runs more.
#include <algorithm>
#include <cstdlib>
#include <set>

#include "tests/seeds.h"
#include "tests/server/partition/queues/queue_cluster.h"

namespace jangada::testing {
namespace {

class QueueStorm {
 public:
  explicit QueueStorm(uint64_t seed)
      : random_(TestSeed(seed)),
        queue_({{server::kDeadLetterTopicKey, "dead"},
                {"errors.deadletterqueue.copy.record.enable", "true"},
                {"share.deliver.at.enable", "true"},
                {"share.retry.backoff.ms", seed % 2 == 0 ? "0" : "200"},
                {"share.record.lock.duration.ms", "1000"},
                {"share.delivery.count.limit", "3"}},
               {.seed = seed, .cache_bytes = 4'000, .checkpoint_every_bytes = 3'000}) {}

  void Run() {
    for (int round = 0; round < 12; ++round) {
      Feed();
      for (int step = 0; step < 150; ++step) {
        if (random_.Chance(1, 40)) Disturb();
        Work();
        queue_.RunFor(static_cast<int64_t>(random_.Below(random_.Chance(1, 10) ? 400'000 : 2'000)));
      }
      Calm();
    }
    queue_.RunFor(10 * TestCluster::kSecond);
    for (const int64_t offset : queue_.Drain()) Accepted(offset);
    queue_.RunFor(10 * TestCluster::kSecond);
    Judge();
  }

 private:
  struct Job {
    std::string member;
    int node = 0;
    int64_t offset = 0;
  };

  int AnyNode() { return static_cast<int>(random_.Between(1, 3)); }

  void Feed() {
    for (int batch = 0; batch < 3; ++batch) {
      const auto count = static_cast<int>(random_.Between(1, 60));
      std::map<int, int64_t> dates;
      for (int place = 0; place < count; ++place) {
        if (!random_.Chance(1, 5)) continue;
        dates[place] = due_ms_[records_ + place] =
            queue_.DateMs() + static_cast<int64_t>(random_.Below(5'000));
      }
      queue_.Add(count, dates, 40);
      records_ += count;
    }
  }

  void Disturb() {
    const int node = queue_.Leader() != 0 && random_.Chance(2, 3) ? queue_.Leader() : AnyNode();
    switch (random_.Below(5)) {
      case 0: return queue_.IsUp(node) ? queue_.Crash(node) : queue_.Start(node);
      case 1: return queue_.Isolate(node);
      case 2: queue_.loses_answers = !queue_.loses_answers; return;
      case 3: queue_.target_is_down = !queue_.target_is_down; return;
      default:
        if (queue_.IsUp(node))
          (void)queue_.partition(node).replica().TransferLeadership(NodeId(AnyNode()));
    }
  }

  void Calm() {
    queue_.Heal();
    queue_.loses_answers = queue_.target_is_down = false;
    for (const int node : {1, 2, 3}) {
      if (!queue_.IsUp(node)) queue_.Start(node);
    }
    queue_.RunFor(3 * TestCluster::kSecond);
  }

  /// At every node, since one that was replaced may believe that it leads.
  void Work() {
    const std::string member = "m" + std::to_string(random_.Below(4));
    for (const int node : {1, 2, 3}) {
      if (!queue_.IsUp(node) || !random_.Chance(1, 3)) continue;
      queue_.partition(node).queues().Acquire(
          {{"q", member, {}}, static_cast<int64_t>(random_.Between(1, 8))},
          [this, member, node,
           earlier = accepted_.size()](const Result<server::AcquiredRecords>& got) {
            if (!got.ok()) return;
            for (const int64_t offset : OffsetsOf(*got))
              OnDelivery({member, node, offset}, earlier);
          });
    }
    for (int i = 0; i < 2 && !jobs_.empty(); ++i) {
      std::swap(jobs_[random_.Below(jobs_.size())], jobs_.back());
      const Job job = jobs_.back();
      if (!random_.Chance(1, 10)) jobs_.pop_back();  // or it is settled twice
      if (queue_.IsUp(job.node)) Finish(job);
    }
  }

  /// `earlier`: so many acceptances were answered before the job was asked for.
  void OnDelivery(const Job& job, size_t earlier) {
    EXPECT_GE(queue_.DateMs(), due_ms_[job.offset]) << "offset " << job.offset << " is early";
    const auto accepted = accepted_.find(job.offset);
    EXPECT_TRUE(accepted == accepted_.end() || accepted->second >= earlier)
        << "accepted offset " << job.offset << " has returned";
    if (!random_.Chance(1, 12)) jobs_.push_back(job);
  }

  void Finish(const Job& job) {
    using enum server::AcknowledgeType;
    constexpr std::array kTypes = {kAccept,  kAccept, kAccept, kRelease,
                                   kRelease, kReject, kReturn, kRenew};
    const server::AcknowledgeType type = kTypes.at(random_.Below(kTypes.size()));
    if (type == kAccept) tried_to_accept_.insert(job.offset);
    queue_.partition(job.node).queues().Acknowledge(
        {{"q", job.member, {}}, {{{job.offset, job.offset + 1}, type}}},
        [this, job, type](const Result<server::Acknowledged>& answer) {
          if (type == kAccept && answer.ok() && answer->not_held.empty()) Accepted(job.offset);
        });
  }

  void Accepted(int64_t offset) {
    tried_to_accept_.insert(offset);
    EXPECT_TRUE(accepted_.emplace(offset, accepted_.size()).second)
        << "offset " << offset << " is accepted twice";
  }

  void Judge() {
    const Offsets dead = queue_.LetterOffsets();
    EXPECT_EQ(std::ranges::adjacent_find(dead), dead.end()) << "a letter is doubled";
    for (const int64_t offset : Span(0, records_)) {
      const bool is_dead = std::ranges::binary_search(dead, offset);
      EXPECT_TRUE(is_dead ? !accepted_.contains(offset) : tried_to_accept_.contains(offset))
          << offset;
    }
    const server::QueueBacklog backlog = queue_.Backlog();
    EXPECT_EQ(backlog.unfinished(), 0);
    EXPECT_EQ(backlog.dead, std::ssize(dead));
    EXPECT_EQ(backlog.accepted_total + backlog.dead, records_);
    const Bytes state = queue_.partition(1).replica().machine().EncodeState();
    for (const int node : {2, 3}) {
      EXPECT_EQ(queue_.partition(node).replica().machine().EncodeState().view(), state.view());
    }
  }

  Random random_;
  int64_t records_ = 0;
  std::map<int64_t, int64_t> due_ms_;
  std::map<int64_t, size_t> accepted_;  // the answered acceptances, numbered in their order
  std::set<int64_t> tried_to_accept_;
  std::vector<Job> jobs_;
  QueueCluster queue_;  // last: calls that it still holds use the rest
};

TEST(QueueStormTest, EachRecordIsAcceptedOnceOrHasOneDeadLetterAndNoneIsEarly) {
  const char* wanted = std::getenv("JANGADA_QUEUE_SEEDS");  // NOLINT(concurrency-mt-unsafe)
  const uint64_t seeds = wanted == nullptr ? 40 : std::stoull(wanted);
  for (uint64_t seed = 1; seed <= seeds && !::testing::Test::HasFailure(); ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    QueueStorm(seed).Run();
  }
}

}  // namespace
}  // namespace jangada::testing
