// What the command line makes of compacted topics: the last value of each key, what --wait waits
// for, and when it asks.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>
#include <string>
#include <vector>

#include "client/cli/input/latest_values.h"
#include "client/cli/output/compaction_report.h"

namespace jangada::client {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;

TEST(LatestValues, TheLastRecordOfAKeyCountsUnlessItIsATombstone) {
  LatestValues values({}, 1 << 20);
  values.Add(1, {.offset = 0, .key = "a", .value = "other partition"});
  int64_t offset = 0;
  for (Record record : std::vector<Record>{{.key = "a", .value = "old"},
                                           {.key = "gone", .value = "old"},
                                           {.key = "", .value = "empty key"},
                                           {.value = "no key"},
                                           {.key = "gone"},
                                           {.key = "empty value", .value = ""},
                                           {.key = "a", .value = "new"}}) {
    record.offset = offset++;
    values.Add(0, record);
  }
  std::vector<std::string> found;
  for (const auto* latest : values.Sorted()) found.push_back(latest->record.value.value_or("?"));
  EXPECT_THAT(found, ElementsAre("empty key", "", "new", "other partition"));
  EXPECT_TRUE(values.left_out().empty());
}

TEST(LatestValues, KeysThatDoNotFitAreLeftForOtherReadingsAndNoneComesTwice) {
  constexpr int kKeys = 1000;
  const std::string value(1000, 'x');
  std::multimap<int64_t, int> readings_by_offset;
  int readings = 0;
  for (std::vector<KeyShare> shares(1); !shares.empty(); ++readings) {
    LatestValues values(shares.back(), 100 * value.size());
    shares.pop_back();
    for (int i = 0; i < 2 * kKeys; ++i) {
      values.Add(0, {.offset = i, .key = std::to_string(i % kKeys), .value = value});
    }
    EXPECT_LT(values.Sorted().size(), 100U);
    for (const auto* latest : values.Sorted()) {
      readings_by_offset.emplace(latest->record.offset, readings);
    }
    shares.insert(shares.end(), values.left_out().begin(), values.left_out().end());
  }
  EXPECT_EQ(readings_by_offset.size(), size_t{kKeys});
  for (int i = kKeys; i < 2 * kKeys; ++i) EXPECT_EQ(readings_by_offset.count(i), 1U) << i;
  EXPECT_LT(readings, 40);
}

Result<CompactionProgress> TowardsTen(const CompactionState& state) {
  return ProgressTowards({{0, 10}}, {{.where = {"t", 0}, .from_leader = true, .compaction = state},
                                     {.where = {"t", 1}}});
}

TEST(CompactionProgress, APartitionIsDoneWhenAllWhoAnswerHaveCleaned) {
  CompactionState state{.clean_point = 10,
                        .cleaned_on_leader = 10,
                        .progress_permille = 500,
                        .waiting_for = {2, 3},
                        .absent = {3}};
  EXPECT_EQ(TowardsTen(state)->partitions_done, 0);
  EXPECT_EQ(TowardsTen(state)->permille, 500);
  state.waiting_for = {3};
  EXPECT_EQ(TowardsTen(state)->partitions_done, 1);
  EXPECT_THAT(TowardsTen(state)->absent, ElementsAre(3));
  EXPECT_FALSE(TowardsTen(state)->leaderless.has_value()) << "nobody asked for that partition";
}

TEST(CompactionProgress, OnlyThePassThatWasAskedForCounts) {
  CompactionState state{
      .clean_point = 20, .waiting_for = {1, 2}, .failure = "The disk failed.", .failed_node = 2};
  EXPECT_THAT(TowardsTen(state).error().message,
              HasSubstr("node 2 failed to compact partition 0 of t: the disk failed"));
  state.cleaned_everywhere = 10;
  EXPECT_EQ(TowardsTen(state)->partitions_done, 1);
  EXPECT_EQ(TowardsTen({.clean_point = 5, .cleaned_on_leader = 5})->partitions_done, 0);
}

}  // namespace
}  // namespace jangada::client
