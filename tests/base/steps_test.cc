#include "base/steps.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace jangada {
namespace {

using ::testing::ElementsAre;

Error NoSuchObject() { return {ErrorCode::kNotFound, "no such object"}; }

TEST(StepsTest, EachStepBeginsWhenTheOneBeforeHasEnded) {
  struct Sum {
    int first = 0;
    int second = 0;
  };
  Callback<Result<int>> pending;
  Result<int> answer = NoSuchObject();
  Steps<Sum>()
      .Then([&](Sum& sum, const Next& next) { pending = next.Into(sum.first); })
      .Then([&](Sum& sum, const Next& next) { pending = next.Into(sum.second); })
      .RunAndAnswer<int>([&](Result<int> total) { answer = std::move(total); },
                         [](const Sum& sum) { return (10 * sum.first) + sum.second; });
  std::exchange(pending, nullptr)(4);
  EXPECT_FALSE(answer.ok());
  std::exchange(pending, nullptr)(2);
  EXPECT_EQ(*answer, 42);
}

TEST(StepsTest, AnErrorSkipsTheRemainingSteps) {
  std::vector<std::string> events;
  Steps()
      .Then([](NoState&) -> Status { return NoSuchObject(); })
      .Then([&](const Next&) { events.emplace_back("second step"); })
      .Run([&](const Status& status) { events.push_back(status.error().message); });
  EXPECT_THAT(events, ElementsAre("no such object"));
}

TEST(StepsTest, SkipRestEndsWithSuccess) {
  std::vector<std::string> events;
  Steps()
      .Then([](const Next& next) { next.SkipRest(); })
      .Then([&](const Next&) { events.emplace_back("second step"); })
      .Run([&](const Status& status) { events.emplace_back(status.ok() ? "ok" : "failed"); });
  EXPECT_THAT(events, ElementsAre("ok"));
}

TEST(StepsTest, IntoIfFoundPassesOnlyNotFound) {
  const auto outcome_of = [](const Result<int>& found) {
    Result<int> answer = 0;
    Steps<int>(7)
        .Then([&](int& place, const Next& next) { next.IntoIfFound(place)(found); })
        .RunAndAnswer([&](Result<int> state) { answer = std::move(state); });
    return answer;
  };
  EXPECT_EQ(*outcome_of(8), 8);
  EXPECT_EQ(*outcome_of(NoSuchObject()), 7);
  EXPECT_EQ(outcome_of(Error{ErrorCode::kTimeout, ""}).error().code, ErrorCode::kTimeout);
}

TEST(StepsTest, NothingRunsAfterTheOwnerHasGone) {
  for (const Status& late : {Status(), Status(NoSuchObject())}) {
    Lifetime owner;
    Callback<Status> pending;
    Steps()
        .While(owner.watch())
        .Then([&](const Next& next) { pending = next; })
        .Then([](const Next&) { ADD_FAILURE() << "a step ran"; })
        .Run([](const Status&) { ADD_FAILURE() << "done ran"; });
    owner.End();
    pending(late);
  }
}

TEST(StepsTest, ADroppedCompletionFreesTheStateAndDone) {
  const auto owned = std::make_shared<int>();
  Callback<Status> pending;
  Steps<std::shared_ptr<int>>(owned)
      .Then([&](const Next& next) { pending = next; })
      .Run([owned](const Status&) {});
  EXPECT_EQ(owned.use_count(), 3);
  pending = nullptr;
  EXPECT_EQ(owned.use_count(), 1);
}

}  // namespace
}  // namespace jangada
