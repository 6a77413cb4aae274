// Random runs: five nodes, every kind of fault, small windows so that rare paths are common. Each
// seed turns each fault on or off (swarm), runs a phase in which anything may fail while the
// cluster's checker watches the safety properties, then heals everything and demands progress. A
// failure names its seed:
//   JANGADA_RAFT_SEED=N raft_tests
// which then also prints every step on stderr. JANGADA_RAFT_SEEDS=N runs that many seeds.
#include "base/random.h"

#include <gtest/gtest.h>

#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <map>
#include <string>
#include <vector>

#include "tests/raft/cluster.h"
#include "tests/seeds.h"

namespace jangada::raft::test {
namespace {

constexpr int kNodes = 5;
constexpr int kSteps = 8000;
constexpr uint64_t kSeeds = 500;  // a few seconds

enum Fault {
  kReorder,
  kLose,
  kDuplicate,
  kCrash,
  kPartition,
  kOneWay,
  kSlowDisk,
  kHangingDisk,
  kChange,
  kTransfer,
  kTrim,
  kDamage,
  kHint,
  kCampaign,
  kDrift,
  kFaults
};

Options SmallOptions(uint64_t seed, Random& random) {
  Options options;
  options.seed = seed;
  options.heartbeat_ticks = 3;
  options.election_ticks = 12;
  options.disk_stall_ticks = 40;
  options.max_inflight_entries = random.Between(1, 8);
  options.max_inflight_bytes = random.Between(40, 400);
  options.max_append_bytes = random.Between(1, 200);
  options.max_uncommitted_bytes = random.Between(100, 2000);
  options.eager_commit = random.Chance(1, 2);
  options.eager_first_commit = seed % 3 != 0;
  options.silent_commit_notices = seed % 5 < 3;
  options.quiet_start_ticks = seed % 2 == 0 ? 6 : 0;
  return options;
}

class RandomRun {
 public:
  explicit RandomRun(uint64_t seed) : random_(seed), cluster_(SmallOptions(seed, random_)) {
    for (bool& on : faults_) on = random_.Chance(1, 2);
    std::vector<int> first_voters;
    const int count = random_.Chance(1, 8) ? 1 : static_cast<int>(random_.Between(3, 5));
    for (int id = 1; id <= count; ++id) first_voters.push_back(id);
    // Fewer than three voters cannot replace a damaged one.
    if (count == 1 || faults_[kChange]) faults_[kDamage] = false;
    cluster_.Found(first_voters);
    for (int id = count + 1; id <= kNodes; ++id) cluster_.AddEmpty(id);
  }

  void Safety() {
    for (int step = 0; step < kSteps && !testing::Test::HasFailure(); ++step) Step();
  }

  void Liveness() {
    cluster_.Heal();
    for (auto& [id, node] : cluster_.nodes()) {
      node.disk_hangs = false;
      if (!node.raft) cluster_.Restart(id.value());
    }
    ASSERT_TRUE(cluster_.RunUntil([&] { return ProposedAndApplied(); }, 1500))
        << "no progress after everything healed\n"
        << cluster_.DescribeAll();
    ASSERT_TRUE(cluster_.RunUntil([&] { return Converged(); }, 1500))
        << "the members' logs did not converge\n"
        << cluster_.DescribeAll();
  }

  Cluster& cluster() { return cluster_; }

 private:
  int AnyNode() { return static_cast<int>(random_.Between(1, kNodes)); }
  int AnyLiveNode() {
    const int id = AnyNode();
    return cluster_.IsUp(id) ? id : 0;
  }
  bool Rarely(Fault fault, uint64_t odds) { return faults_[fault] && random_.Chance(1, odds); }

  void Step() {
    switch (random_.Below(16)) {
      case 0: cluster_.TickAll(); break;
      case 1:
      case 2:
      case 6:
      case 7: {
        const int id = AnyNode();
        cluster_.HandleReady(id);
        if (!faults_[kSlowDisk] && !cluster_.node(id).disk_hangs) cluster_.FinishWrite(id);
        break;
      }
      case 3:
      case 8:
      case 9: {
        const int id = AnyNode();
        if (!cluster_.node(id).disk_hangs) cluster_.FinishWrite(id);
        break;
      }
      case 4:
      case 5: Propose(); break;
      default: Network(); break;
    }
    Disturb();
    CheckReads();
  }

  void Network() {
    auto& network = cluster_.network();
    if (network.empty()) return;
    const size_t place = faults_[kReorder] ? random_.Below(network.size()) : 0;
    if (Rarely(kLose, 10)) {
      cluster_.LoseMessage(place);
    } else {
      if (Rarely(kDuplicate, 10)) cluster_.DuplicateMessage(place);
      cluster_.Deliver(place);
    }
  }

  void Propose() {
    const int id = AnyLiveNode();
    if (id == 0 || !cluster_.raft(id).IsLeader()) return;
    if (random_.Chance(1, 4)) {
      if (const auto read = cluster_.raft(id).ReadIndex(); read.ok()) {
        reads_[{id, *read}] = cluster_.ghost_commit();
      }
      return;
    }
    (void)cluster_.Propose(id, std::string(random_.Below(60), 'a') + std::to_string(++proposed_));
  }

  void Disturb() {
    DisturbNodes();
    DisturbNetwork();
    if (Rarely(kChange, 60)) Change();
    if (Rarely(kTransfer, 80)) {
      if (const int id = AnyLiveNode(); id != 0) {
        (void)cluster_.raft(id).TransferLeadership(NodeId(AnyNode()));
      }
    }
    if (Rarely(kTrim, 40)) {
      const int id = AnyLiveNode();
      if (id != 0 && cluster_.node(id).writes.empty() && !cluster_.raft(id).HasReady()) {
        const Node& node = cluster_.node(id);
        const Index first = node.raft->status().first_index;
        if (node.applied >= first && node.applied <= node.synced.last().index) {
          cluster_.Trim(id, random_.Between(first, node.applied));
        }
      }
    }
  }

  void DisturbNodes() {
    if (Rarely(kCrash, 150)) {
      if (const int id = AnyLiveNode(); id != 0) {
        cluster_.Crash(id);
        if (faults_[kDamage] && random_.Chance(1, 3)) Damage(id);
      }
    }
    if (random_.Chance(1, 15)) {
      if (const int id = AnyNode(); !cluster_.IsUp(id)) cluster_.Restart(id);
    }
    if (Rarely(kHangingDisk, 400)) cluster_.node(AnyNode()).disk_hangs = true;
    if (random_.Chance(1, 20)) cluster_.node(AnyNode()).disk_hangs = false;
    if (Rarely(kCampaign, 400)) {
      if (const int id = AnyLiveNode(); id != 0) cluster_.raft(id).Campaign();
    }
    if (Rarely(kHint, 150)) {
      if (const int id = AnyLiveNode(); id != 0) cluster_.raft(id).OnUnreachable(NodeId(AnyNode()));
    }
    if (Rarely(kDrift, 200)) cluster_.TickAll(random_.Between(1, 30));
  }

  void DisturbNetwork() {
    if (Rarely(kPartition, 400)) cluster_.Isolate(AnyNode());
    if (Rarely(kOneWay, 300)) cluster_.Cut(AnyNode(), AnyNode());
    if (random_.Chance(1, 100)) cluster_.Heal();
  }

  void Change() {
    const int id = AnyLiveNode();
    if (id == 0) return;
    std::vector<int> voters;
    std::vector<int> learners;
    for (int other = 1; other <= kNodes; ++other) {
      const uint64_t dice = random_.Below(4);
      if (dice < 2) voters.push_back(other);
      if (dice == 2) learners.push_back(other);
    }
    (void)cluster_.Change(id, voters, learners);
  }

  /// At most one replica at a time may have lost what it acknowledged: Raft survives no more than
  /// the majority's loss, and a connection of a dead process delivers nothing after it is back.
  void Damage(int id) {
    for (const auto& [other, node] : cluster_.nodes()) {
      if (node.synced.damaged) return;
    }
    const Disk& disk = cluster_.node(id).synced;
    if (disk.entries.empty()) return;
    if (random_.Chance(1, 2)) {
      cluster_.Forget(id);
    } else {
      cluster_.Damage(id, random_.Between(disk.first_index, disk.last().index));
    }
    std::erase_if(cluster_.network(), [&](const Message& m) { return m.from == NodeId(id); });
  }

  void CheckReads() {
    for (auto& [id, node] : cluster_.nodes()) {
      for (const ReadGrant& grant : node.grants) {
        const auto asked = reads_.find({id.value(), grant.read_id});
        if (asked != reads_.end() && grant.granted) {
          EXPECT_GE(grant.index, asked->second) << "a stale read";
        }
      }
      node.grants.clear();
    }
  }

  bool ProposedAndApplied() {
    const int leader = cluster_.Leader();
    if (leader == 0) return false;
    if (goal_ != 0 && cluster_.raft(leader).TermAt(goal_) == goal_term_) {
      if (cluster_.node(leader).applied >= goal_) return true;
      return false;
    }
    if (const auto position = cluster_.Propose(leader, "last"); position.ok()) {
      goal_ = position->index;
      goal_term_ = position->term;
    }
    return false;
  }

  bool Converged() {
    const int leader = cluster_.Leader();
    if (leader == 0) return false;
    const RaftStatus status = cluster_.raft(leader).status();
    if (status.commit != status.last.index || status.membership.membership.IsJoint()) return false;
    for (const NodeId id : status.membership.membership.Members()) {
      if (cluster_.node(id.value()).applied != status.commit) return false;
      if (cluster_.raft(id.value()).status().repairing) return false;
    }
    return true;
  }

  Random random_;
  Cluster cluster_;
  bool faults_[kFaults] = {};
  std::map<std::pair<int, uint64_t>, Index> reads_;
  uint64_t proposed_ = 0;
  Index goal_ = 0;
  Term goal_term_ = 0;
};

/// A CHECK in the core ends the process: even then the seed must be known.
uint64_t running_seed = 0;
void NameSeed(int) {
  std::fprintf(stderr, "replay: JANGADA_RAFT_SEED=%llu raft_tests\n",
               static_cast<unsigned long long>(running_seed));
}

void Add(const Cluster::Reached& run, Cluster::Reached* total) {
  total->elections += run.elections;
  total->truncations += run.truncations;
  total->deep_truncations += run.deep_truncations;
  total->snapshots += run.snapshots;
  total->kept_suffixes += run.kept_suffixes;
  total->rolled_back_members += run.rolled_back_members;
  total->joint_leaders += run.joint_leaders;
  total->repairs += run.repairs;
  total->reads += run.reads;
}

TEST(RaftRandom, SafeUnderEveryFaultAndLiveOnceHealed) {
  uint64_t first = TestSeed(1);
  uint64_t last = TestSeed(kSeeds);
  if (const char* seed = std::getenv("JANGADA_RAFT_SEED")) first = last = std::stoull(seed);
  if (const char* seeds = std::getenv("JANGADA_RAFT_SEEDS")) last = TestSeed(std::stoull(seeds));
  std::signal(SIGABRT, NameSeed);
  uint64_t committed = 0;
  Cluster::Reached total;
  for (uint64_t seed = first; seed <= last; ++seed) {
    SCOPED_TRACE("replay: JANGADA_RAFT_SEED=" + std::to_string(seed) + " raft_tests");
    running_seed = seed;
    RandomRun run(seed);
    run.cluster().set_tracing(first == last ? Cluster::Tracing::kPrint : Cluster::Tracing::kOff);
    run.Safety();
    if (!HasFailure()) run.Liveness();
    committed += run.cluster().ghost_commit();
    Add(run.cluster().reached(), &total);
    ASSERT_FALSE(HasFailure());
  }
  if (first == last) return;
  EXPECT_GT(committed, 20 * (last - first + 1)) << "the runs did too little to prove anything";
  for (const uint64_t count :
       {total.truncations, total.deep_truncations, total.snapshots, total.kept_suffixes,
        total.rolled_back_members, total.joint_leaders, total.repairs, total.reads}) {
    EXPECT_GT(count, 0u) << "a rare event was never reached";
  }
  std::printf(
      "committed=%llu elections=%llu truncations=%llu deep=%llu snapshots=%llu kept=%llu "
      "rolled_back=%llu joint_leaders=%llu refills=%llu reads=%llu\n",
      0ULL + committed, 0ULL + total.elections, 0ULL + total.truncations,
      0ULL + total.deep_truncations, 0ULL + total.snapshots, 0ULL + total.kept_suffixes,
      0ULL + total.rolled_back_members, 0ULL + total.joint_leaders, 0ULL + total.repairs,
      0ULL + total.reads);
}

}  // namespace
}  // namespace jangada::raft::test
