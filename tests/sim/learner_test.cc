// A node that is only a learner of the controller: whom it admits when it hears no leader.
#include <gtest/gtest.h>

#include <string>

#include "tests/seeds.h"
#include "tests/sim/cluster.h"
#include "tests/sim/growth.h"
#include "tests/sim/last_copy_writer.h"

namespace jangada::sim {
namespace {

constexpr NodeId kVoter{1};
constexpr NodeId kLearner{2};

Swarm OneSeedNodeAndAnother() {
  Swarm swarm;
  swarm.nodes = 2;
  swarm.seed_nodes = swarm.shards = 1;
  swarm.drift_ppm = {0, 0};
  swarm.config.cluster.seed_nodes = {{kVoter, {"node-1", 6092}}};
  return swarm;
}

class LearnerTest : public testing::Test, public Judge {
 protected:
  void Fail(const std::string& checker, const std::string& what) override {
    ADD_FAILURE() << checker << ": " << what;
  }

  /// Such a node may have joined since, and be the leader from which the learner must catch up.
  bool AdmitsANodeThatItsMetadataLacks() {
    server::PeerIdentity caller = cluster_.network().End(kVoter)->identity();
    caller.node = NodeId(3);
    return cluster_.network().End(kLearner)->JudgeCaller(caller, kLearner).ok();
  }

  Reached reached_;
  World world_{TestSeed(1)};
  const Swarm swarm_ = OneSeedNodeAndAnother();
  Cluster cluster_{world_, swarm_, *this, reached_};
  Growth growth_{cluster_, swarm_};
  LastCopyWriter driver_{cluster_, Random(TestSeed(1))};
};

TEST_F(LearnerTest, RefusesUnknownNodesOnlyWhileItHearsItsLeader) {
  cluster_.node(kVoter).Start();
  growth_.Begin();
  ASSERT_TRUE(driver_.RunUntil(60 * kSecond, [this] { return !growth_.IsUnderWay(); }));
  driver_.RunFor(10 * kSecond);
  ASSERT_FALSE(cluster_.node(kLearner)
                   .FindReplica(kControllerGroup)
                   ->status()
                   .membership.membership.IsVoter(kLearner));
  for (int second = 0; second < 10; ++second) {
    EXPECT_FALSE(AdmitsANodeThatItsMetadataLacks());
    driver_.RunFor(kSecond);
  }

  cluster_.network().Cut(kVoter, kLearner);
  driver_.RunFor(10 * kSecond);
  EXPECT_TRUE(AdmitsANodeThatItsMetadataLacks());
}

}  // namespace
}  // namespace jangada::sim
