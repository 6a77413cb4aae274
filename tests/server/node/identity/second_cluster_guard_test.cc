#include "server/node/identity/second_cluster_guard.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <utility>

#include "base/random.h"
#include "base/troubles.h"
#include "server/cluster/backup_state.h"
#include "tests/storage/manual_executor.h"

namespace jangada::server {
namespace {

class SecondClusterGuardTest : public ::testing::Test {
 protected:
  static constexpr int kTicks = SecondClusterGuard::kClaimTicks;

  SecondClusterGuardTest() { Restart(); }
  /// Troubles belong to the process.
  void TearDown() override { Tick(kTicks); }

  void Restart(bool allows_second_cluster = false) {
    executor_ = std::make_unique<storage::ManualExecutor>();
    const SavedNote note{.loaded = saved_,
                         .save = [this](std::string bytes) { saved_ = std::move(bytes); }};
    guard_ = std::make_unique<SecondClusterGuard>(
        SecondClusterGuard::Context{.executor = *executor_,
                                    .allows_second_cluster = allows_second_cluster,
                                    .note = note,
                                    .find_use = [this](Callback<NodeUse> done) { done(use_); }});
    guard_->Start();
  }
  void Claim() {
    PeerIdentity caller;
    caller.cluster_id = theirs_;
    caller.node = NodeId(2);
    guard_->OnClaim(caller, ours_);
  }
  void Tick(int times) {
    for (int i = 0; i < times; ++i) executor_->RunOnce();
  }
  bool Serves() const { return guard_->CheckServing().ok(); }
  static std::string Reported() {
    std::string text;
    for (const troubles::Report& report : troubles::Recent()) {
      if (report.kind == "second_cluster") text += report.what;
    }
    return text;
  }

  Random random_{1};
  const Uuid ours_ = Uuid::Make(random_);
  const Uuid theirs_ = Uuid::Make(random_);
  NodeUse use_ = NodeUse::kUnused;
  std::string saved_;
  std::unique_ptr<storage::ManualExecutor> executor_;
  std::unique_ptr<SecondClusterGuard> guard_;
};

TEST_F(SecondClusterGuardTest, AnUnusedNodeRefusesForAsLongAsTheOtherClusterCalls) {
  EXPECT_TRUE(Serves());
  for (int call = 0; call < 3; ++call) {
    Claim();
    ASSERT_FALSE(Serves());
    Tick(kTicks - 2);
    EXPECT_EQ(Reported(), "refused all clients");
  }
  const Status refusal = guard_->CheckServing();
  ASSERT_FALSE(refusal.ok());
  EXPECT_THAT(refusal.error().message, ::testing::HasSubstr(ours_.ToString()));
  EXPECT_THAT(refusal.error().message, ::testing::HasSubstr(theirs_.ToString()));
  Tick(2);
  EXPECT_TRUE(Serves());
  EXPECT_EQ(Reported(), "");
  EXPECT_EQ(executor_->waiting(), 0u);
  Restart();
  EXPECT_TRUE(Serves());
}

TEST_F(SecondClusterGuardTest, ANodeThatMayHaveRecordsNeverRefuses) {
  for (const NodeUse use : {NodeUse::kUnknown, NodeUse::kUsed}) {
    use_ = use;
    Claim();
    Tick(1);
    EXPECT_TRUE(Serves());
    EXPECT_EQ(Reported(), "been listed by two clusters");
  }
}

TEST_F(SecondClusterGuardTest, ARecordThatWasUnderWayEndsTheRefusal) {
  Claim();
  use_ = NodeUse::kUsed;
  Tick(1);
  EXPECT_TRUE(Serves());
  EXPECT_EQ(Reported(), "been listed by two clusters");
}

TEST_F(SecondClusterGuardTest, ARefusalOutlastsARestartUnlessTheOptionOverridesIt) {
  Claim();
  use_ = NodeUse::kUnknown;
  Restart();
  EXPECT_FALSE(Serves());
  Restart(/*allows_second_cluster=*/true);
  EXPECT_TRUE(Serves());
}

TEST_F(SecondClusterGuardTest, OtherNodesDeletedTopicsAndRestoresCountAsUse) {
  ClusterMetadata lone;
  lone.nodes[NodeId(1)] = {};
  lone.backup = std::make_shared<BackupState>();
  EXPECT_FALSE(ShowsUse(lone));
  ClusterMetadata grown = lone, emptied = lone, from_copy = lone, from_bucket = lone;
  grown.nodes[NodeId(2)] = {};
  emptied.deleted_topics.push_back(ours_);
  from_copy.restored = true;
  from_bucket.backup = std::make_shared<BackupState>(BackupState{.restore = RestoreState()});
  EXPECT_TRUE(ShowsUse(grown));
  EXPECT_TRUE(ShowsUse(emptied));
  EXPECT_TRUE(ShowsUse(from_copy));
  EXPECT_TRUE(ShowsUse(from_bucket));
}

}  // namespace
}  // namespace jangada::server
