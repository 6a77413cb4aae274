// Which changes of a topic's settings may delete records.
#include "client/cli/input/retention.h"

#include <gtest/gtest.h>

namespace jangada::client {
namespace {

std::string Tightened(const TopicView& topic, const ConfigChanges& changes) {
  const std::optional<Retention> limits = TightenedLimits(topic, changes);
  return limits ? LimitsText(*limits) : "";
}

TEST(Retention, OnlyALowerLimitIsTighter) {
  EXPECT_EQ(Tightened({}, {.set = {{"retention.ms", "7"}}}), "the last 7ms");
  EXPECT_EQ(Tightened({}, {.set = {{"retention.bytes", "1024"}}}), "1 KiB a partition");
  for (const char* value : {"604800000", "-1", "long"}) {
    EXPECT_EQ(Tightened({}, {.set = {{"retention.ms", value}}}), "") << value;
  }
}

TEST(Retention, TheDefaultMayBeTighterThanWhatWasSet) {
  EXPECT_EQ(Tightened({.configs = {{"retention.ms", "-1"}}}, {.reset = {"retention.ms"}}),
            "the last 7d");
  EXPECT_EQ(Tightened({.configs = {{"retention.ms", "5"}}}, {.reset = {"retention.ms"}}), "");
  EXPECT_EQ(Tightened({.configs_hidden = true}, {.reset = {"retention.ms"}}), "the last 7d");
}

TEST(Retention, ThePolicyPutsLimitsIntoForce) {
  const TopicView compacted{.configs = {{"cleanup.policy", "compact"}, {"retention.bytes", "9"}}};
  EXPECT_EQ(Tightened(compacted, {.set = {{"retention.ms", "7"}}}), "");
  EXPECT_EQ(Tightened(compacted, {.set = {{"cleanup.policy", "compact,delete"}}}),
            "the last 7d and 9 B a partition");
  EXPECT_NE(Tightened(compacted, {.reset = {"cleanup.policy"}}), "");
}

TEST(Retention, ASizeLimitTakesItsShareOfTheRecords) {
  EXPECT_EQ(RecordsBeyond(250, 100, 1000), 75);
  EXPECT_EQ(RecordsBeyond(1000, 100, 1000), 0);
  EXPECT_EQ(RecordsBeyond(0, 0, 0), 0);
}

}  // namespace
}  // namespace jangada::client
