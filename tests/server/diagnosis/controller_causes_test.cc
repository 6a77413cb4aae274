// What status says of the controller's voters.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <set>

#include "server/diagnosis/diagnose.h"

namespace jangada::diagnosis {
namespace {

/// Node 1 leads the controller, and is asked. Each letter of `racks` is a node in that rack.
v1::GetStatusResponse StatusWithVoters(const std::string& racks, const std::vector<int32_t>& voters,
                                       const std::set<int32_t>& down = {},
                                       v1::Reach reach = v1::REACH_REFUSED) {
  Evidence evidence;
  v1::NodeReport& view = evidence.view;
  view.set_node_id(1);
  view.set_cluster_id("ours");
  view.set_controller(1);
  view.set_uptime_ms(3'600'000);
  view.mutable_controller_voters()->Add(voters.begin(), voters.end());
  for (const char rack : racks) {
    v1::NodeReport::Member& member = *view.add_members();
    const int32_t id = view.members_size();
    member.set_node_id(id);
    member.set_rack(std::string(1, rack));
    member.set_connected(!down.contains(id));
    if (!down.contains(id)) continue;
    member.set_unheard_for_ms(20'000);
    evidence.probes[id] = {.reach = reach};
  }
  return Diagnose(evidence);
}

TEST(ControllerCauses, TheNodesThatAreDownAreSaidToLeaveTheControllerNoVoterToSpare) {
  EXPECT_EQ(StatusWithVoters("aaa", {1, 2, 3}, {3}).causes().at(0).impact(),
            "the controller stops if one more node fails");
  EXPECT_EQ(StatusWithVoters("aaaaaaa", {1, 2, 3, 4, 5}, {4, 5}).causes().at(0).impact(),
            "the controller stops if one more of nodes 1, 2 and 3 fails");
  EXPECT_EQ(StatusWithVoters("aaaaaaa", {1, 2, 3, 4, 5}, {5, 6}).causes().at(0).impact(), "");
}

TEST(ControllerCauses, OnlyItsVotersCountForTheClustersMajority) {
  const auto blames_itself = [](const std::set<int32_t>& silent) {
    const auto status = StatusWithVoters("aaaa", {1, 2, 3}, silent, v1::REACH_SILENT);
    return status.causes().at(0).next().contains("may be cut off itself");
  };
  EXPECT_FALSE(blames_itself({3, 4}));
  EXPECT_TRUE(blames_itself({2, 3}));
}

TEST(ControllerCauses, ARackWithAMajorityOfTheVotersIsANoticeAmongThreeRacksOrMore) {
  const v1::GetStatusResponse status = StatusWithVoters("aaabc", {1, 2, 3, 4, 5});
  EXPECT_TRUE(status.healthy());
  EXPECT_EQ(status.causes().at(0).kind(), "controller_in_one_rack");
  EXPECT_THAT(status.causes().at(0).text(),
              ::testing::HasSubstr("rack a has 3 of the controller's 5 voters"));
  EXPECT_TRUE(StatusWithVoters("aaabb", {1, 2, 3, 4, 5}).causes().empty());
  EXPECT_TRUE(StatusWithVoters("aabbc", {1, 2, 3, 4, 5}).causes().empty());
}

}  // namespace
}  // namespace jangada::diagnosis
