// Gather: all answers arrive together, in the order of the questions.
#include "base/gather.h"

#include <gtest/gtest.h>

#include <memory>
#include <thread>
#include <vector>

namespace jangada {
namespace {

TEST(GatherTest, AnswersKeepTheOrderOfTheQuestionsAndWaitForTheLast) {
  std::vector<int> gathered;
  auto replies = Gather<std::unique_ptr<int>>(3, [&](std::vector<std::unique_ptr<int>> answers) {
    for (const auto& answer : answers) gathered.push_back(*answer);
  });
  replies[2](std::make_unique<int>(30));
  replies[0](std::make_unique<int>(10));
  EXPECT_TRUE(gathered.empty());
  replies[1](std::make_unique<int>(20));
  EXPECT_EQ(gathered, (std::vector<int>{10, 20, 30}));
}

TEST(GatherTest, NoQuestionsAreAnsweredAtOnce) {
  int calls = 0;
  const auto replies = Gather<int>(0, [&](const std::vector<int>& answers) {
    EXPECT_TRUE(answers.empty());
    ++calls;
  });
  EXPECT_TRUE(replies.empty());
  EXPECT_EQ(calls, 1);
}

TEST(GatherTest, ThreadsAnswerAtTheSameTime) {
  std::vector<std::vector<bool>> calls;
  auto replies =
      Gather<bool>(8, [&](const std::vector<bool>& answers) { calls.push_back(answers); });
  std::vector<std::thread> threads;
  for (Callback<bool>& reply : replies) threads.emplace_back([&reply] { reply(true); });
  for (std::thread& thread : threads) thread.join();
  ASSERT_EQ(calls.size(), 1U);
  EXPECT_EQ(calls.front(), std::vector<bool>(8, true));
}

}  // namespace
}  // namespace jangada
