// What the diagnosis remembers between two looks at the cluster.
#include "server/diagnosis/trends.h"

#include <gtest/gtest.h>

namespace jangada::diagnosis {
namespace {

TEST(TrendsTest, AConditionThatEndedBeginsAnew) {
  Onsets onsets;
  onsets.BeginLook(100);
  EXPECT_EQ(onsets.Age("unheard", 3, 30), 30);
  onsets.BeginLook(200);
  EXPECT_EQ(onsets.Age("unheard", 3, 30), 130);
  EXPECT_EQ(onsets.Age("unheard", 2), 0);
  onsets.BeginLook(300);
  onsets.BeginLook(400);
  EXPECT_EQ(onsets.Age("unheard", 3), 0);
}

TEST(TrendsTest, AWindowForgetsOldGrowth) {
  CounterWindow window(10);
  window.Add(0, 5);
  window.Add(10, 12);
  EXPECT_EQ(window.Increase(), 7u);
  window.Add(11, 13);
  EXPECT_EQ(window.Increase(), 1u);
}

}  // namespace
}  // namespace jangada::diagnosis
