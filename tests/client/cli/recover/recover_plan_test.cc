// The plan of `jangada recover`, judged by what the nodes that are left say.
#include "client/cli/recover/recover_plan.h"

#include <gtest/gtest.h>

#include <map>

#include "client/cli/recover/recover_backup.h"
#include "client/cli/recover/recover_file.h"

namespace jangada::client {
namespace {

using Nodes = std::vector<int32_t>;

constexpr const char* kCluster = "11111111-1111-1111-1111-111111111111";

/// A cluster as it was, and the surveys of those of its nodes that are left.
class World {
 public:
  explicit World(int nodes) {
    for (int32_t id = 1; id <= nodes; ++id) all_.push_back(id);
    Add("", 0, all_);
  }

  /// A partition with replicas that hold entries up to 10@3 and records up to 100.
  void Add(const std::string& topic, int32_t partition, const Nodes& replicas) {
    const uint64_t group = partitions_.size();
    partitions_.push_back({topic, partition, replicas});
    for (const int32_t node : replicas) {
      v1::SurveyedReplica& replica = held_[node][group];
      replica.set_group_id(group);
      replica.set_term(3);
      replica.set_high_watermark(90);
      replica.set_end_offset(100);
      SetLast(node, group, 10, 3);
      for (const int32_t voter : replicas) replica.mutable_members()->add_voters(voter);
    }
  }

  v1::SurveyedReplica& Of(int32_t node, uint64_t group) { return held_[node][group]; }
  void SetLast(int32_t node, uint64_t group, uint64_t index, uint64_t term) {
    held_[node][group].mutable_last()->set_index(index);
    held_[node][group].mutable_last()->set_term(term);
  }

  std::vector<v1::SurveyResponse> Left(const Nodes& left) const {
    std::vector<v1::SurveyResponse> surveys;
    for (const int32_t node : left) surveys.push_back(SurveyOf(node, left));
    return surveys;
  }

 private:
  struct Place {
    std::string topic;
    int32_t partition = 0;
    Nodes replicas;
  };
  static std::string DiskOf(int32_t node) { return "disk-" + std::to_string(node); }

  v1::SurveyResponse SurveyOf(int32_t node, const Nodes& left) const {
    v1::SurveyResponse survey;
    survey.set_node_id(node);
    survey.set_disk_id(DiskOf(node));
    survey.set_cluster_id(kCluster);
    survey.mutable_heard()->Add(left.begin(), left.end());
    for (const int32_t id : all_) {
      v1::SurveyedNode* known = survey.add_nodes();
      known->set_node_id(id);
      known->set_disk_id(DiskOf(id));
      known->set_grpc_address("host" + std::to_string(id) + ":7092");
    }
    for (size_t group = 1; group < partitions_.size(); ++group) {
      v1::SurveyedPartition* partition = survey.add_partitions();
      partition->set_topic(partitions_[group].topic);
      partition->set_topic_id("id of " + partitions_[group].topic);
      partition->set_partition(partitions_[group].partition);
      partition->set_group_id(group);
      partition->set_revision(1);
      const Nodes& replicas = partitions_[group].replicas;
      partition->mutable_replicas()->Add(replicas.begin(), replicas.end());
    }
    const auto held = held_.find(node);
    if (held == held_.end()) return survey;
    for (const auto& [group, replica] : held->second) *survey.add_replicas() = replica;
    return survey;
  }

  Nodes all_;
  std::vector<Place> partitions_;  // index = group; 0: the controller
  std::map<int32_t, std::map<uint64_t, v1::SurveyedReplica>> held_;
};

v1::RecoveryPlan PlanOf(const World& world, const Nodes& left, const PlanOptions& options = {}) {
  return MakePlan(world.Left(left), options).value();
}

Error WhyNoPlan(const std::vector<v1::SurveyResponse>& surveys, const PlanOptions& options = {}) {
  const auto plan = MakePlan(surveys, options);
  return plan.ok() ? Error{ErrorCode::kInternal, "there is a plan"} : plan.error();
}

Nodes ReplicasOf(const v1::PlannedGroup& group) {
  return {group.replicas().begin(), group.replicas().end()};
}

Nodes Removed(const v1::RecoveryPlan& plan) {
  Nodes removed;
  for (const v1::PlannedNode& node : plan.nodes()) {
    if (node.remove()) removed.push_back(node.node_id());
  }
  return removed;
}

/// A backup whose topics have one partition each, with the offsets from 20 up to the given end.
/// Answers as "topic 100-150 other 20-30".
std::string OnlyInBackupOf(const std::vector<v1::SurveyResponse>& surveys,
                           const std::map<std::string, int64_t>& ends,
                           const PlanOptions& options = {}, uint64_t term = 3) {
  v1::RestorePlan backup;
  for (const auto& [name, end] : ends) {
    v1::RestorePlan::Topic* topic = backup.add_topics();
    topic->set_name(name);
    topic->set_topic_id("id of " + name);
    topic->set_in_trash(name == "trashed");
    topic->add_partitions()->set_end_offset(end);
    topic->mutable_partitions(0)->set_log_start_offset(20);
    topic->mutable_partitions(0)->set_term(term);
  }
  std::string text;
  for (const auto& range : OnlyInBackup(MakePlan(surveys, options).value(), surveys, backup)) {
    text += (text.empty() ? "" : " ") + range.topic() + " " + std::to_string(range.base_offset()) +
            "-" + std::to_string(range.end_offset());
  }
  return text;
}

TEST(RecoverPlan, TheBackupIsComparedOnlyWhereThePlanGivesRecordsUp) {
  World world(5);
  world.Add("ahead", 0, {1, 4, 5});
  world.Add("behind", 0, {1, 4, 5});
  world.Add("serving", 0, {1, 2, 3});
  world.Add("single", 0, {5});
  const std::map<std::string, int64_t> ends = {
      {"ahead", 150}, {"behind", 100}, {"serving", 150}, {"single", 30}, {"purged", 30}};
  EXPECT_EQ(OnlyInBackupOf(world.Left({1, 2, 3}), ends), "ahead 100-150");
  EXPECT_EQ(OnlyInBackupOf(world.Left({1, 2, 3}), ends, {.give_up = {"single"}}),
            "ahead 100-150 single 20-30");
}

TEST(RecoverPlan, UncommittedRecordsDoNotStandForThoseThatALaterLeaderBackedUp) {
  World world(3);
  world.Add("t", 0, {1, 2, 3});
  const std::vector<v1::SurveyResponse> surveys = world.Left({3});
  EXPECT_EQ(OnlyInBackupOf(surveys, {{"t", 95}}, {}, /*term=*/4), "t 90-95");
  EXPECT_EQ(OnlyInBackupOf(surveys, {{"t", 150}}, {}, /*term=*/4), "t 90-150");
  EXPECT_EQ(OnlyInBackupOf(surveys, {{"t", 90}}, {}, /*term=*/4), "");
  EXPECT_EQ(OnlyInBackupOf(surveys, {{"t", 95}}, {}, /*term=*/3), "");
  EXPECT_EQ(OnlyInBackupOf(surveys, {{"t", 95}}, {}, /*term=*/0), "t 90-95")
      << "an older node names no term";
}

TEST(RecoverPlan, ItWarnsOfRevivedAccessOnlyIfTheControllerMayLackChanges) {
  World world(3);
  world.Add("single", 0, {1});
  EXPECT_NE(RevivedAccessText(PlanOf(world, {3}), {}).find("deleted users"), std::string::npos);
  EXPECT_EQ(RevivedAccessText(PlanOf(world, {2, 3}), {"a change"}), "");
}

TEST(RecoverPlan, TopicsThatTheRecoveredControllerHasMissedAreOnlyInTheBackup) {
  World world(3);
  world.Add("again", 0, {1, 2, 3});
  std::vector<v1::SurveyResponse> surveys = world.Left({3});
  const std::map<std::string, int64_t> ends = {{"again", 50}, {"new", 30}, {"trashed", 30}};
  EXPECT_EQ(OnlyInBackupOf(surveys, ends), "new 20-30");
  surveys[0].mutable_partitions(0)->set_topic_id("id of a deleted topic with that name");
  EXPECT_EQ(OnlyInBackupOf(surveys, ends), "again 20-50 new 20-30");
}

TEST(RecoverPlan, WhereMajoritiesLiveNothingIsDone) {
  World world(3);
  world.Add("t", 0, {1, 2, 3});
  for (const Nodes& left : {Nodes{1, 2, 3}, Nodes{1, 3}}) {
    const v1::RecoveryPlan plan = PlanOf(world, left);
    EXPECT_EQ(plan.groups_size(), 0);
    EXPECT_EQ(plan.untouched_partitions(), 1);
    EXPECT_EQ(Removed(plan), Nodes{});
    EXPECT_FALSE(ChangesAnything(plan));
  }
}

TEST(RecoverPlan, TheLastOfThreeGoesOnWithAllItHas) {
  World world(3);
  world.Add("t", 0, {2, 1, 3});
  const v1::RecoveryPlan plan = PlanOf(world, {1}, {.give_up = {}, .lowest_term = 5'000});
  ASSERT_EQ(plan.groups_size(), 2);
  EXPECT_EQ(plan.groups(0).group_id(), 0u);
  const v1::PlannedGroup& partition = plan.groups(1);
  EXPECT_EQ(partition.fate(), v1::GROUP_CONTINUES);
  EXPECT_EQ(partition.node_id(), 1);
  EXPECT_EQ(partition.last().index(), 10u);
  EXPECT_EQ(partition.term(), 5'000u);
  EXPECT_EQ(partition.committed_offset(), 90);
  EXPECT_EQ(partition.end_offset(), 100);
  EXPECT_EQ(ReplicasOf(partition), Nodes{1});
  EXPECT_TRUE(partition.may_lack_records()) << "2 and 3 were a majority without it";
  EXPECT_EQ(Removed(plan), (Nodes{2, 3}));
}

TEST(RecoverPlan, WhereEveryMajorityNeededSomebodyWhoIsLeftNothingIsMissing) {
  World world(3);
  world.Add("t", 0, {1, 2});
  const v1::RecoveryPlan plan = PlanOf(world, {1, 3});
  ASSERT_EQ(plan.groups_size(), 1) << "the controller has its majority";
  EXPECT_EQ(plan.groups(0).node_id(), 1);
  EXPECT_FALSE(plan.groups(0).may_lack_records());
  EXPECT_EQ(Removed(plan), Nodes{2});
}

TEST(RecoverPlan, TheNewestLogGoesOnByTermAndThenByLength) {
  World world(5);
  world.Add("t", 0, {1, 2, 3, 4, 5});
  world.SetLast(1, 1, 50, 3);
  world.SetLast(2, 1, 20, 4);
  world.Of(1, 1).set_high_watermark(95);
  v1::RecoveryPlan plan = PlanOf(world, {1, 2});
  EXPECT_EQ(plan.groups(1).node_id(), 2);
  EXPECT_EQ(plan.groups(1).committed_offset(), 95) << "whoever knows it";
  EXPECT_EQ(ReplicasOf(plan.groups(1)), (Nodes{1, 2}));
  world.SetLast(1, 1, 50, 4);
  plan = PlanOf(world, {1, 2});
  EXPECT_EQ(plan.groups(1).node_id(), 1);
}

TEST(RecoverPlan, ADamagedCopyIsTheLastChoice) {
  World world(5);
  world.Add("t", 0, {1, 2, 3, 4, 5});
  world.SetLast(1, 1, 50, 9);
  world.Of(1, 1).set_damaged(true);
  EXPECT_EQ(PlanOf(world, {1, 2}).groups(1).node_id(), 2);
  world.Of(2, 1).set_damaged(true);
  const v1::RecoveryPlan plan = PlanOf(world, {1, 2});
  EXPECT_EQ(plan.groups(1).node_id(), 1);
  EXPECT_TRUE(plan.groups(1).damaged());
  EXPECT_TRUE(plan.groups(1).may_lack_records());
}

TEST(RecoverPlan, DamagedCopiesMakeNoMajorityUnlessTheyAreLed) {
  World world(3);
  world.Add("t", 0, {1, 2, 3});
  world.Of(2, 1).set_damaged(true);
  EXPECT_EQ(PlanOf(world, {1, 2}).groups_size(), 1);
  world.Of(1, 1).set_leads(true);
  EXPECT_EQ(PlanOf(world, {1, 2}).groups_size(), 0);
}

TEST(RecoverPlan, BothHalvesOfAChangeOfMembersNeedTheirMajority) {
  World world(5);
  world.Add("t", 0, {1, 2, 3});
  for (const int32_t node : {1, 2, 3}) {
    for (const int32_t old : {1, 4, 5}) world.Of(node, 1).mutable_members()->add_outgoing(old);
  }
  const v1::RecoveryPlan plan = PlanOf(world, {1, 2, 3});
  ASSERT_EQ(plan.groups_size(), 1);
  EXPECT_FALSE(plan.groups(0).may_lack_records()) << "the new half could not do without them";
  EXPECT_EQ(Removed(plan), (Nodes{4, 5}));
}

TEST(RecoverPlan, ALearnerGoesOnWhereNoVoterIsLeft) {
  World world(3);
  world.Add("t", 0, {1, 2, 3});
  v1::GroupMembers* members = world.Of(3, 1).mutable_members();
  members->clear_voters();
  members->add_voters(1);
  members->add_voters(2);
  members->add_learners(3);
  const v1::RecoveryPlan plan = PlanOf(world, {3});
  EXPECT_EQ(plan.groups(1).node_id(), 3);
}

TEST(RecoverPlan, WhatNobodyHoldsIsLostUntilItIsGivenUpByName) {
  World world(3);
  for (int32_t partition = 0; partition < 3; ++partition) {
    world.Add("one", partition, {partition + 1});
  }
  v1::RecoveryPlan plan = PlanOf(world, {1, 3});
  ASSERT_EQ(plan.groups_size(), 1);
  EXPECT_EQ(plan.groups(0).fate(), v1::GROUP_LOST);
  EXPECT_EQ(NameOf(plan.groups(0)), "partition 1 of one");
  EXPECT_FALSE(ChangesAnything(plan));
  EXPECT_EQ(Removed(plan), Nodes{});
  auto surveys = world.Left({1, 3});
  v1::CommittedOffset* committed = surveys[1].add_committed();
  committed->set_topic("one");
  committed->set_partition(1);
  committed->set_offset(77);
  for (const char* name : {"one/1", "one"}) {
    plan = MakePlan(surveys, {.give_up = {name}}).value();
    ASSERT_EQ(plan.groups_size(), 1);
    EXPECT_EQ(plan.groups(0).fate(), v1::GROUP_BEGINS_ANEW);
    EXPECT_EQ(plan.groups(0).end_offset(), 77);
    EXPECT_NE(plan.groups(0).node_id(), 2);
    EXPECT_EQ(ReplicasOf(plan.groups(0)), Nodes{plan.groups(0).node_id()});
    EXPECT_EQ(Removed(plan), Nodes{2}) << "its old disk would bring the old partition back";
  }
  EXPECT_EQ(WhyNoPlan(surveys, {.give_up = {"one/0"}}).code, ErrorCode::kFailedPrecondition);
  EXPECT_EQ(WhyNoPlan(surveys, {.give_up = {"one/9"}}).code, ErrorCode::kNotFound);
}

TEST(RecoverPlan, ANodeThatAnotherOneHearsIsNotLost) {
  World world(3);
  auto surveys = world.Left({1});
  surveys[0].add_heard(2);
  const Error why = WhyNoPlan(surveys);
  EXPECT_EQ(why.code, ErrorCode::kUnavailable);
  EXPECT_NE(why.message.find("node 2 does not answer here, but node 1 heard"), std::string::npos);
}

TEST(RecoverPlan, WhoeverStillLeadsWithoutAMajorityIsWaitedFor) {
  World world(3);
  world.Add("t", 0, {1, 2, 3});
  world.Of(1, 1).set_leads(true);
  EXPECT_EQ(WhyNoPlan(world.Left({1})).code, ErrorCode::kUnavailable);
  world.Of(1, 1).set_leads(false);
  EXPECT_EQ(PlanOf(world, {1}).groups_size(), 2);
}

TEST(RecoverPlan, ANodeWithANewDiskHoldsNothingOfTheOldOne) {
  World world(3);
  world.Add("t", 0, {1, 2, 3});
  auto surveys = world.Left({1});
  v1::SurveyResponse& stranger = surveys.emplace_back();
  stranger.set_node_id(2);
  stranger.set_disk_id("disk-9");
  const v1::RecoveryPlan plan = MakePlan(surveys, {}).value();
  EXPECT_EQ(plan.groups_size(), 2);
  EXPECT_EQ(Removed(plan), (Nodes{2, 3}));
}

TEST(RecoverPlan, AClusterThatIsJustBeingBootstrappedHasNothingToRecover) {
  World world(3);
  auto surveys = world.Left({1});
  surveys[0].set_cluster_id("00000000-0000-0000-0000-000000000000");
  EXPECT_NE(WhyNoPlan(surveys).message.find("no node answers that holds anything"),
            std::string::npos);
}

TEST(RecoverPlan, WithoutAWholeCopyOfTheControllerThereIsNone) {
  World world(3);
  world.Of(1, 0).set_damaged(true);
  EXPECT_NE(WhyNoPlan(world.Left({1})).message.find("damaged"), std::string::npos);
  EXPECT_EQ(WhyNoPlan({}).code, ErrorCode::kFailedPrecondition);
}

TEST(RecoverPlan, TermsAreAboveWhatTheLostNodesCanHaveSeen) {
  World world(3);
  world.Of(1, 0).set_term(7);
  EXPECT_GT(PlanOf(world, {1}).groups(0).term(), 500u);
  constexpr int64_t kSummerOf2030 = 1'909'000'000;
  EXPECT_GT(LowestTerm(kSummerOf2030), 100'000'000u);
  EXPECT_LT(LowestTerm(kSummerOf2030), uint64_t{INT32_MAX});
  EXPECT_EQ(LowestTerm(0), 1u) << "a clock that is wrong";
}

TEST(RecoverPlan, OnlyALossWithoutRecordsThatStopsItsPartitionIsGivenUpUnnamed) {
  World world(1);
  world.Add("events", 0, {1});
  v1::LostRange& range = *world.Of(1, 1).add_lost();
  const auto gives_up = [&world](const PlanOptions& options) {
    return PlanOf(world, {1}, options).losses(0).give_up();
  };
  const PlanOptions named{.give_up = {"events/0"}};
  range.set_first_index(5);
  range.set_last_index(5);
  EXPECT_FALSE(gives_up({}));
  EXPECT_TRUE(gives_up(named));
  range.set_stops_replica(true);
  EXPECT_TRUE(gives_up({}));
  range.set_end_offset(1);
  EXPECT_FALSE(gives_up({}));
  EXPECT_TRUE(gives_up(named));
}

TEST(RecoverPlan, AFileHoldsExactlyThePlan) {
  World world(3);
  world.Add("123", 0, {1, 2, 3});  // a topic whose name is a number
  const v1::RecoveryPlan plan = PlanOf(world, {1});
  const std::string text = PlanText(plan);
  EXPECT_NE(text.find("\"end_offset\": 100,"), std::string::npos) << text;
  EXPECT_NE(text.find("\"topic\": \"123\","), std::string::npos) << text;
  const auto read = ParsePlan(text, "plan.json");
  ASSERT_TRUE(read.ok()) << read.error().message;
  EXPECT_EQ(read->SerializeAsString(), plan.SerializeAsString());
  std::string windows = "\xef\xbb\xbf";
  for (const char c : text) windows += c == '\n' ? std::string("\r\n") : std::string(1, c);
  const auto saved = ParsePlan(windows, "plan.json");
  ASSERT_TRUE(saved.ok()) << saved.error().message;
  EXPECT_EQ(saved->SerializeAsString(), plan.SerializeAsString()) << "after an editor's visit";
  EXPECT_EQ(ParsePlan("{}", "x").error().code, ErrorCode::kUnsupportedVersion);
  EXPECT_EQ(ParsePlan("no plan", "x").error().code, ErrorCode::kInvalidArgument);
  EXPECT_EQ(ParsePlan(R"({"format": 1, "more": 2})", "x").error().code,
            ErrorCode::kInvalidArgument);
}

}  // namespace
}  // namespace jangada::client
