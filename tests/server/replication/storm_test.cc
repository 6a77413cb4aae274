// A partition in a storm: four nodes that crash, are cut off, run out of disk, rot, change leaders
// and membership, while an idempotent producer retries until each batch is acknowledged. Afterwards
// every acknowledged record must be where it was said to be, once, on every replica.
#include <gtest/gtest.h>

#include <map>
#include <set>

#include "tests/seeds.h"
#include "tests/server/partition/test_cluster.h"

namespace jangada::testing {
namespace {

using Values = std::vector<std::string>;
constexpr int kNodes = 4;
constexpr int64_t kProducer = 5;

/// Small windows, so that rare paths are common; each seed has its own.
ClusterOptions OptionsFor(uint64_t seed) {
  Random random(TestSeed(seed));
  ClusterOptions options{.nodes = kNodes, .first_voters = 3, .seed = seed};
  options.cache_bytes = random.Chance(1, 2) ? 5'000 : 1'000'000;
  options.checkpoint_every_bytes = random.Chance(1, 2) ? 3'000 : 50'000;
  options.max_append_bytes = random.Chance(1, 2) ? 2'000 : 1'000'000;
  options.trim_interval_us = random.Chance(1, 2) ? 50'000 : 2'000'000;
  options.proposal_timeout_us = 3 * kSecond;
  options.sync_us = static_cast<int64_t>(100 + random.Below(20'000));
  if (random.Chance(1, 3)) options.config.retention_bytes = 300'000;
  return options;
}

class Storm {
 public:
  explicit Storm(uint64_t seed)
      : random_(TestSeed(seed * 77)),
        cluster_(OptionsFor(seed)),
        value_bytes_(200 + random_.Below(20'000)) {
    cluster_.Start(kNodes);  // not a seed node: it joins when the membership changes
    trims_ = random_.Chance(2, 3);
    fills_ = random_.Chance(1, 2);
    rots_ = random_.Chance(1, 2);
    moves_ = random_.Chance(1, 2);
  }

  void Rage(int steps) {
    for (int step = 0; step < steps && !::testing::Test::HasFatalFailure(); ++step) {
      InflictFault();
      Produce();
      LongPoll();
      cluster_.RunFor(static_cast<int64_t>(random_.Below(300'000)));
      for (int node = 1; node <= kNodes; ++node) {
        if (!cluster_.IsUp(node) && random_.Chance(1, 2)) StartNode(node);
      }
      if (rotten_ != 0 && random_.Chance(1, 50)) FindDamage();
    }
  }

  void CheckAll() {
    Calm();
    if (rotten_ != 0) FindDamage();
    ASSERT_TRUE(cluster_.RunUntil([&] { return cluster_.Leader() != 0; }, 60 * kSecond));
    cluster_.RunFor(10 * kSecond);
    (void)cluster_.ChangeMembership({1, 2, 3, 4});
    ASSERT_TRUE(cluster_.RunUntil([&] { return cluster_.Converged(); }, 60 * kSecond));
    for (int node = 1; node <= kNodes; ++node) ASSERT_NO_FATAL_FAILURE(CheckNode(node));
  }

  size_t acknowledged() const { return acknowledged_.size(); }

 private:
  void StartNode(int node) {
    cluster_.Start(node, node <= 3 ? std::vector{1, 2, 3} : std::vector<int>{});
  }

  /// Everything is healed and runs.
  void Calm() {
    cluster_.Heal();
    for (int node = 1; node <= kNodes; ++node) {
      cluster_.store(node).SetFull(false);
      if (!cluster_.IsUp(node)) StartNode(node);
    }
  }

  void InflictFault() {
    const int node = 1 + static_cast<int>(random_.Below(kNodes));
    const int leader = cluster_.Leader();
    switch (random_.Below(14)) {
      case 0:
        if (cluster_.IsUp(node) && rotten_ == 0) cluster_.Crash(node);
        break;
      case 1: cluster_.Isolate(node); break;
      case 2:
      case 3: cluster_.Heal(); break;
      case 4:
        if (trims_ && leader != 0) Trim(leader);
        break;
      case 5: cluster_.store(node).SetFull(fills_); break;
      case 6:
        for (int each = 1; each <= kNodes; ++each) cluster_.store(each).SetFull(false);
        break;
      case 7:
        if (leader != 0) (void)cluster_.partition(leader).TransferLeadership(NodeId(node));
        break;
      case 8:
        if (moves_ && leader != 0) Move(leader);
        break;
      case 9:
        if (rots_ && rotten_ == 0 && leader != 0) Rot(node);
        break;
      default: break;
    }
  }

  void Trim(int leader) {
    const auto end = static_cast<uint64_t>(cluster_.partition(leader).high_watermark());
    cluster_.partition(leader).DeleteRecords(static_cast<int64_t>(random_.Below(end + 1)),
                                             [](const Result<int64_t>&) {});
  }

  void Move(int leader) {
    raft::MembershipTarget target;
    for (int node = 1; node <= kNodes; ++node) {
      if (random_.Chance(3, 4)) target.voters.push_back(NodeId(node));
    }
    if (target.voters.size() < 3) return;
    cluster_.partition(leader).replica().ProposeMembership(target,
                                                           [](const Result<server::Proposed>&) {});
  }

  /// One replica at a time, and only while all others hold everything: more would lose data by
  /// right.
  void Rot(int node) {
    Calm();
    if (!cluster_.RunUntil([&] { return cluster_.Converged(); }, 30 * kSecond)) return;
    const raft::RaftStatus status = cluster_.partition(node).replica().status();
    if (status.last.index < status.first_index + 2) return;
    rotten_ = node;
    const uint64_t entries = status.last.index - status.first_index + 1;
    cluster_.store(node).Rot(TestCluster::kGroup, status.first_index + random_.Below(entries));
    if (random_.Chance(1, 2)) Restart(node);
  }

  void Restart(int node) {
    cluster_.Crash(node);
    StartNode(node);
  }

  void FindDamage() {
    Calm();
    cluster_.Scrub(rotten_);
    const bool repaired = cluster_.RunUntil(
        [&] {
          return cluster_.Leader() != 0 && cluster_.Converged() &&
                 !cluster_.partition(rotten_).replica().status().repairing &&
                 cluster_.store(rotten_).rotten(TestCluster::kGroup) == 0;
        },
        60 * kSecond);
    if (!repaired) return;
    cluster_.RunFor(kSecond);
    rotten_ = 0;
  }

  /// One batch at a time, sent again and again until it is acknowledged.
  void Produce() {
    if (under_way_ != nullptr && !under_way_->has_value()) return;
    if (under_way_ != nullptr && (*under_way_)->ok()) {
      acknowledged_[(**under_way_)->base_offset] = value_;
      value_.clear();
      ++sequence_;
    }
    under_way_ = nullptr;
    const int leader = cluster_.Leader();
    if (leader == 0) return;
    if (value_.empty()) {
      value_ = std::to_string(sequence_) + "." + std::string(random_.Below(value_bytes_), '.');
    }
    under_way_ = cluster_.Append(leader, BatchFrom(kProducer, 0, sequence_, {value_}));
    if (!under_way_->has_value() || (*under_way_)->ok()) return;
    // A producer that does everything right is never told that it does not.
    const Error error = (*under_way_)->error();
    ASSERT_NE(error.code, ErrorCode::kOutOfOrderSequence) << error;
    ASSERT_NE(error.code, ErrorCode::kUnknownProducer) << error;
    ASSERT_NE(error.code, ErrorCode::kDuplicateSequence) << error;
  }

  void LongPoll() {
    const int leader = cluster_.Leader();
    if (leader == 0 || random_.Chance(2, 3)) return;
    cluster_.partition(leader).Read(
        {.offset = cluster_.partition(leader).high_watermark(),
         .min_bytes = 1,
         .max_wait_us = static_cast<int64_t>(random_.Below(2 * kSecond))},
        [](const Result<server::FetchResult>&) {});
  }

  void MakeLeader(int node) {
    for (int tries = 0; tries < 100 && cluster_.Leader() != node; ++tries) {
      if (const int leader = cluster_.Leader(); leader != 0) {
        (void)cluster_.partition(leader).TransferLeadership(NodeId(node));
      }
      cluster_.RunFor(kSecond / 2);
    }
    ASSERT_EQ(cluster_.Leader(), node);
  }

  void CheckNode(int node) {
    ASSERT_TRUE(cluster_.fatal(node).empty()) << cluster_.fatal(node)[0];
    ASSERT_NO_FATAL_FAILURE(MakeLeader(node));
    const int64_t start = cluster_.partition(node).log_start_offset();
    const Values values = cluster_.ReadAll(node, start).value();
    std::set<std::string> sequences;
    for (const std::string& value : values) {
      ASSERT_TRUE(sequences.insert(value.substr(0, value.find('.'))).second)
          << "node " << node << " holds a batch twice";
    }
    for (const auto& [offset, value] : acknowledged_) {
      if (offset < start) continue;
      ASSERT_LT(offset - start, static_cast<int64_t>(values.size())) << "node " << node;
      ASSERT_EQ(values[static_cast<size_t>(offset - start)], value) << "node " << node;
    }
    if (node == 1) {
      first_start_ = start;
      first_values_ = values;
      return;
    }
    // Retention may have moved on since; what both hold must be the same.
    ASSERT_GE(start, first_start_);
    const Values same(first_values_.begin() + (start - first_start_), first_values_.end());
    ASSERT_EQ(values, same) << "node " << node;
  }

  Random random_;
  TestCluster cluster_;
  const uint64_t value_bytes_;
  bool trims_ = false, fills_ = false, rots_ = false, moves_ = false;
  int rotten_ = 0;  // the node whose log has a damaged entry that may not have been found yet

  TestCluster::Produced under_way_;
  std::string value_;
  int32_t sequence_ = 0;
  std::map<int64_t, std::string> acknowledged_;  // by offset
  int64_t first_start_ = 0;
  Values first_values_;
};

/// 117 is the seed that found a replica applying entries which were just being replaced on its
/// disk.
TEST(StormTest, EveryAcknowledgedRecordIsThereOnceOnEveryReplica) {
  size_t acknowledged = 0;
  for (uint64_t seed = 81; seed <= 140; ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    Storm storm(seed);
    storm.Rage(300);
    ASSERT_NO_FATAL_FAILURE(storm.CheckAll());
    acknowledged += storm.acknowledged();
  }
  EXPECT_GT(acknowledged, 3000u);
}

}  // namespace
}  // namespace jangada::testing
