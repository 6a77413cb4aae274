#include "server/node/node_sizes.h"

#include <gtest/gtest.h>

namespace jangada::server {
namespace {

TEST(NodeSizes, TheDefaultShardsAreAPowerOfTwoUpToEight) {
  for (const auto& [cores, shards] :
       {std::pair{1U, 1U}, {3U, 2U}, {6U, 4U}, {12U, 8U}, {96U, 8U}}) {
    EXPECT_EQ(CountShards({}, {.processors = cores}).shards, shards);
  }
}

TEST(NodeSizes, CoresAddNothingThatLittleMemoryCannotHold) {
  const Allowance small{.processors = 2, .memory_bytes = 1 << 30};
  const Allowance wide{.processors = 96, .memory_bytes = 1 << 30};
  EXPECT_EQ(WorkerCount(wide), WorkerCount(small));
  EXPECT_EQ(BacklogBytes(wide), 128U << 20);
  EXPECT_GT(WorkerCount({.processors = 96}), WorkerCount(wide));
}

}  // namespace
}  // namespace jangada::server
