// Who gets the last of a cluster's 80 partitions.
#include "server/broker/partition_share.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "server/security/security_state.h"

namespace jangada::server {
namespace {

class PartitionShareTest : public ::testing::Test {
 protected:
  static constexpr size_t kLimit = 80;

  PartitionShareTest() {
    using security::PatternType;
    const std::vector<security::Acl> acls = {Creates("User:greedy", PatternType::kPrefixed, "g."),
                                             Creates("User:modest", PatternType::kPrefixed, "m."),
                                             Creates("User:ops", PatternType::kLiteral, "*")};
    security_->Load(std::make_shared<security::SecurityState>(
        security::SecurityState().WithAcls(acls, {}).value()));
    auto topic = std::make_shared<TopicInfo>();
    topic->name = "g.old";
    topic->partitions.resize(68);
    metadata_->topics[topic->name] = topic;
    metadata_->partitions.live = topic->partitions.size();
  }

  static security::Acl Creates(std::string user, security::PatternType pattern, std::string name) {
    return {security::ResourceType::kTopic,
            pattern,
            std::move(name),
            std::move(user),
            "*",
            security::Operation::kCreate,
            security::Permission::kAllow};
  }
  PartitionShare Of(const std::string& user) const {
    return {security_.get(), {user, "10.0.0.1"}, metadata_, kLimit};
  }

  std::unique_ptr<security::Security> security_ =
      security::Security::Open({.enforce_acls = true}).value();
  std::shared_ptr<ClusterMetadata> metadata_ = std::make_shared<ClusterMetadata>();
};

TEST_F(PartitionShareTest, TheLastEighthIsClosedToAUserThatHoldsHalf) {
  PartitionShare share = Of("User:greedy");
  EXPECT_TRUE(share.Take("g.new", 2).ok());
  const Status refused = share.Take("g.more", 1);
  ASSERT_FALSE(refused.ok());
  EXPECT_THAT(refused.error().message, ::testing::HasSubstr("User:greedy"));
  EXPECT_FALSE(Of("User:greedy").Take("g.old", 71).ok());
  EXPECT_TRUE(Of("User:greedy").Take("g.old", 68).ok()) << "it does not grow";
}

TEST_F(PartitionShareTest, OneHugeRequestIsNoTroubleOfTheCluster) {
  const uint64_t before = troubles::Counts()["partitions_refused"];
  EXPECT_FALSE(Of("User:modest").Take("m.huge", kLimit).ok());
  EXPECT_EQ(troubles::Counts()["partitions_refused"], before);
}

TEST_F(PartitionShareTest, OthersMayUseIt) {
  EXPECT_TRUE(Of("User:modest").Take("m.new", 12).ok());
  EXPECT_TRUE(Of("User:ops").Take("g.new", 12).ok());
  EXPECT_TRUE(PartitionShare(nullptr, {}, metadata_, kLimit).Take("g.new", 12).ok());
}

}  // namespace
}  // namespace jangada::server
