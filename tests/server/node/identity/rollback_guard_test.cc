// A node on an older copy of its folder is noticed, and no other node is taken for one.
#include "server/node/identity/rollback_guard.h"

#include <gtest/gtest.h>

#include <memory>
#include <optional>
#include <string>

#include "tests/server/partition/virtual_world.h"

namespace jangada::server {
namespace {

using jangada::testing::VirtualExecutor;
using jangada::testing::VirtualWorld;

class RollbackGuardTest : public ::testing::Test {
 protected:
  struct Node {
    NodeId id;
    Uuid disk_id = {};
    std::string file = {};
    bool disk_works = true;
    std::optional<RollbackGuard> guard = {};
    std::unique_ptr<VirtualExecutor> executor = {};
  };

  RollbackGuardTest() {
    Run(&one_);
    Run(&two_);
    Tell(one_, &two_);
    Tell(two_, &one_);
  }

  /// As after a crash: what was not saved is gone.
  void Open(Node* node) {
    node->executor = std::make_unique<VirtualExecutor>(world_);
    const auto save = [node](std::string_view bytes) -> Status {
      if (!node->disk_works) return Error{ErrorCode::kIoError, "no space"};
      node->file = bytes;
      return {};
    };
    node->guard.emplace(RollbackGuard::Context{node->id, node->disk_id, *node->executor, save},
                        node->file, random_);
  }

  void Run(Node* node) {
    Open(node);
    node->guard->StartAdvancing();
    world_.RunFor(1);
  }

  void Tell(const Node& from, Node* to) {
    to->guard->Learn(from.id, from.guard->own());
    world_.RunFor(1);
  }

  /// What node 1 makes of node 2's hello.
  Status Meet() const {
    return one_.guard->Check({.cluster_id = {},
                              .node = two_.id,
                              .disk_id = {},
                              .address = {},
                              .generations_seen = two_.guard->seen()});
  }

  VirtualWorld world_;
  Random random_{1};
  Node one_{NodeId(1)};
  Node two_{NodeId(2)};
};

TEST_F(RollbackGuardTest, ACopyFromBeforeARestartIsRefusedHoweverOftenItStarts) {
  const std::string copy = one_.file;
  Run(&one_);
  Tell(one_, &two_);
  Open(&two_);
  EXPECT_TRUE(Meet().ok());

  one_.file = copy;
  for (int start = 0; start < 3; ++start) {
    Open(&one_);
    Tell(one_, &two_);
    Tell(two_, &one_);
    world_.RunFor(2 * RollbackGuard::kAdvanceEveryUs);
    const Status met = Meet();
    ASSERT_FALSE(met.ok());
    EXPECT_NE(met.error().message.find("`jangada node remove 1`"), std::string::npos);
  }
}

TEST_F(RollbackGuardTest, ASnapshotOfARunningNodeIsRefusedAMinuteLater) {
  const std::string snapshot = one_.file;
  world_.RunFor(RollbackGuard::kAdvanceEveryUs);
  Tell(one_, &two_);
  one_.file = snapshot;
  Open(&one_);
  EXPECT_FALSE(Meet().ok());
}

TEST_F(RollbackGuardTest, ACopyIsRefusedHoweverLongItRanWithoutThePeer) {
  const std::string copy = one_.file;
  Run(&one_);
  Tell(one_, &two_);
  one_.file = copy;
  for (int start = 0; start < 20; ++start) {
    Run(&one_);
    world_.RunFor(10 * RollbackGuard::kAdvanceEveryUs);
    EXPECT_FALSE(Meet().ok()) << start;
  }
}

TEST_F(RollbackGuardTest, APeerMayHaveMissedAnyNumberOfStartsAndTheFileStaysSmall) {
  for (size_t start = 0; start < 3 * RollbackGuard::kKeptRuns; ++start) {
    Run(&one_);
    world_.RunFor(RollbackGuard::kAdvanceEveryUs);
    ASSERT_TRUE(Meet().ok()) << start;
  }
  EXPECT_LT(one_.file.size(), 2048U);
}

TEST_F(RollbackGuardTest, FoldersThatWereCopiedTogetherAgree) {
  const std::string first = one_.file;
  const std::string second = two_.file;
  world_.RunFor(RollbackGuard::kAdvanceEveryUs);
  Tell(one_, &two_);
  one_.file = first;
  two_.file = second;
  Run(&two_);
  Open(&one_);
  EXPECT_TRUE(Meet().ok());
}

TEST_F(RollbackGuardTest, AGenerationThatWasNotSavedIsNotTold) {
  one_.disk_works = false;
  world_.RunFor(RollbackGuard::kAdvanceEveryUs);
  Tell(one_, &two_);
  Open(&one_);
  EXPECT_TRUE(Meet().ok());
}

TEST_F(RollbackGuardTest, ALostFileBeginsALineageThatIsGuardedInTurn) {
  world_.RunFor(5 * RollbackGuard::kAdvanceEveryUs);
  Tell(one_, &two_);
  one_.file.clear();
  Run(&one_);
  EXPECT_TRUE(Meet().ok());

  const std::string copy = one_.file;
  Run(&one_);
  Tell(one_, &two_);
  EXPECT_TRUE(Meet().ok());
  one_.file = copy;
  Open(&one_);
  EXPECT_FALSE(Meet().ok());
}

TEST_F(RollbackGuardTest, ANewNodeInheritsNothingFromAFileThatWasLeftInItsFolder) {
  const std::string copy = one_.file;
  Run(&one_);
  Tell(one_, &two_);
  one_.file = copy;
  one_.disk_id = Uuid::Make(random_);
  Open(&one_);
  EXPECT_TRUE(Meet().ok());
  EXPECT_TRUE(one_.guard->seen().empty());
}

TEST_F(RollbackGuardTest, AStartOnAnEmptyDiskDoesNotMakeAnOldCopyWelcome) {
  const std::string copy = one_.file;
  Run(&one_);
  Tell(one_, &two_);
  one_.file.clear();
  Open(&one_);
  Tell(one_, &two_);
  one_.file = copy;
  Open(&one_);
  EXPECT_FALSE(Meet().ok());
}

TEST_F(RollbackGuardTest, AProgramThatTellsNoGenerationErasesNone) {
  EXPECT_FALSE(two_.guard->Learn(one_.id, FolderGeneration()));
  EXPECT_EQ(two_.guard->seen().at(one_.id), one_.guard->own());
}

}  // namespace
}  // namespace jangada::server
