#include "client/cli/input/key_index.h"

#include <gtest/gtest.h>

#include <set>
#include <string>

namespace jangada::client {
namespace {

TEST(KeyIndexTest, NamesThePartitionsOfEachKeyWheneverItIsAsked) {
  KeyIndex index;
  for (int32_t i = 0; i < 5'000; ++i) {
    index.Add(std::to_string(i), i % 7);
    index.Add(std::to_string(i / 2), 9'999);
    ASSERT_EQ(index.PartitionsOf(std::to_string(i / 2)), (std::set<int32_t>{i / 2 % 7, 9'999}));
  }
  EXPECT_EQ(index.PartitionsOf("4999"), std::set<int32_t>{4'999 % 7});
  EXPECT_TRUE(index.PartitionsOf("5000").empty());
}

TEST(KeyIndexTest, GrowsWithTheKeysAndNotWithTheRecords) {
  KeyIndex index;
  for (int32_t i = 0; i < 200'000; ++i) index.Add(std::to_string(i % 2'000), 1);
  EXPECT_LE(index.size(), 4'000U);
}

}  // namespace
}  // namespace jangada::client
