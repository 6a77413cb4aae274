// A thread that posts to a sleeping shard may run its turn, and nothing else changes by that.
#include "base/lent_thread.h"

#include <gtest/gtest.h>

#include <array>
#include <boost/asio/post.hpp>
#include <chrono>
#include <future>
#include <string>
#include <thread>
#include <vector>

#include "base/shard.h"

namespace jangada {
namespace {

using Steps = std::vector<std::string>;

void AwaitPosts(Shard& shard) {
  std::promise<void> done;
  shard.Post([&done] { done.set_value(); });
  done.get_future().wait();
}

TEST(LentThreadTest, RunsAWholeTurnAtTheEndOfItsScope) {
  Shard shard("test");
  Steps steps;
  shard.SetEndOfTurn([&steps] { steps.emplace_back("hook"); });
  shard.Start();
  {
    const LentThread lent;
    shard.Post([&, poster = std::this_thread::get_id()] {
      EXPECT_EQ(std::this_thread::get_id(), poster);
      EXPECT_TRUE(shard.IsCurrent());
      shard.Defer([&steps] { steps.emplace_back("deferred"); });
      steps.emplace_back("task");
    });
    EXPECT_FALSE(shard.IsCurrent());
    shard.Post([&steps] { steps.emplace_back("next task"); });
    steps.emplace_back("posted");
  }
  EXPECT_FALSE(shard.IsCurrent());
  EXPECT_EQ(steps, (Steps{"posted", "task", "next task", "deferred", "hook"}));
  EXPECT_EQ(shard.stats().tasks, 2U);
}

TEST(LentThreadTest, ItsLaterPostDoesNotOvertakeThatOfAnotherThread) {
  Shard shard("test");
  shard.Start();
  Steps steps;
  {
    const LentThread lent;
    shard.Post([&steps] { steps.emplace_back("first"); });
    std::jthread([&] { shard.Post([&steps] { steps.emplace_back("other"); }); }).join();
    shard.Post([&steps] { steps.emplace_back("later"); });
  }
  AwaitPosts(shard);
  EXPECT_EQ(steps, (Steps{"first", "other", "later"}));
}

TEST(LentThreadTest, ItsTimerFiresOnTheShardsOwnThread) {
  Shard shard("test");
  shard.Start();
  std::promise<std::thread::id> fired;
  {
    const LentThread lent;
    shard.Post([&] { shard.After(1'000, [&] { fired.set_value(std::this_thread::get_id()); }); });
  }
  EXPECT_NE(fired.get_future().get(), std::this_thread::get_id());
}

TEST(LentThreadTest, ASecondShardAndABusyOneUseTheirOwnThreads) {
  Shard first("first");
  Shard second("second");
  Shard busy("busy");
  for (Shard* shard : {&first, &second, &busy}) shard->Start();
  std::promise<void> entered;
  std::promise<void> released;
  boost::asio::post(busy.io(), [&] {  // as a socket's handler
    entered.set_value();
    released.get_future().wait();
  });
  entered.get_future().wait();
  std::array<std::thread::id, 3> ran_on{};
  {
    const LentThread lent;
    busy.Post([&] { ran_on[0] = std::this_thread::get_id(); });
    first.Post([&] { ran_on[1] = std::this_thread::get_id(); });
    second.Post([&] { ran_on[2] = std::this_thread::get_id(); });
  }
  released.set_value();
  AwaitPosts(busy);
  AwaitPosts(second);
  EXPECT_NE(ran_on[0], std::this_thread::get_id());
  EXPECT_EQ(ran_on[1], std::this_thread::get_id());
  EXPECT_NE(ran_on[2], std::this_thread::get_id());
}

TEST(LentThreadTest, OnePostAfterItsTurnFindsItOfferedAgain) {
  Shard first("first");
  Shard second("second");
  for (Shard* shard : {&first, &second}) shard->Start();
  Steps steps;
  Callback<> refused = [] { ADD_FAILURE() << "a post that was refused has run"; };
  {
    const LentThread lent;
    EXPECT_FALSE(LentThread::PostAfterTurn(refused));
    first.Post([&, poster = std::this_thread::get_id()] {
      Callback<> post = [&, poster] {
        EXPECT_FALSE(first.IsCurrent());
        second.Post([&, poster] {
          EXPECT_EQ(std::this_thread::get_id(), poster);
          EXPECT_FALSE(LentThread::PostAfterTurn(refused)) << "the thread has work of its own";
          steps.emplace_back("second");
        });
      };
      EXPECT_TRUE(LentThread::PostAfterTurn(post));
      EXPECT_FALSE(LentThread::PostAfterTurn(refused));
      steps.emplace_back("first");
    });
  }
  EXPECT_EQ(steps, (Steps{"first", "second"}));
}

TEST(LentThreadTest, AShardWithNothingElseToDoRunsTheSmallTaskThatItDispatches) {
  Shard from("from");
  Shard to("to");
  std::thread::id dispatcher;
  std::promise<std::thread::id> ran_on;
  boost::asio::post(from.io(), [&] {
    dispatcher = std::this_thread::get_id();
    from.DispatchSmall([&] {
      to.Post([&] {
        EXPECT_TRUE(to.IsCurrent());
        ran_on.set_value(std::this_thread::get_id());
      });
    });
  });
  to.Start();
  from.Start();
  const std::thread::id runner = ran_on.get_future().get();
  EXPECT_EQ(runner, dispatcher);
}

TEST(LentThreadTest, AShardWithMoreToDoKeepsNoDispatchedTaskWaiting) {
  Shard from("from");
  Shard to("to");
  std::promise<void> ran;
  std::promise<std::future_status> waited;
  boost::asio::post(from.io(),
                    [&] { from.DispatchSmall([&] { to.Post([&] { ran.set_value(); }); }); });
  from.Post([&] { waited.set_value(ran.get_future().wait_for(std::chrono::seconds(20))); });
  to.Start();
  from.Start();
  EXPECT_EQ(waited.get_future().get(), std::future_status::ready);
}

TEST(LentThreadTest, DispatchedTasksKeepTheirPlaceAmongTheShardsPosts) {
  constexpr int kRequests = 5'000;
  Shard from("from");
  Shard to("to");
  for (Shard* shard : {&from, &to}) shard->Start();
  int posted = 0;
  int last = 0;
  const auto post = [&] {
    to.Post([&last, number = ++posted] { EXPECT_EQ(std::exchange(last, number), number - 1); });
  };
  for (int i = 0; i < kRequests; ++i) {
    std::promise<void> handled;
    const std::future<void> is_handled = handled.get_future();
    boost::asio::post(from.io(), [&, i] {
      from.DispatchSmall(post);
      if (i % 3 == 0) post();
      if (i % 5 == 0) from.Defer(post);
      std::promise<void>(std::move(handled)).set_value();
    });
    is_handled.wait();
    const LentThread lent;
    if (i % 2 == 0) from.Post(post);
  }
  AwaitPosts(from);
  from.Stop();  // its last turn has ended
  AwaitPosts(to);
  EXPECT_EQ(last, posted);
}

TEST(LentThreadTest, RunsNothingBeforeTheStartOrAfterTheStop) {
  for (const bool was_started : {false, true}) {
    Shard shard("test");
    if (was_started) {
      shard.Start();
      shard.Stop();
    }
    const LentThread lent;
    shard.Post([] { ADD_FAILURE() << "a shard that does not run has run a task"; });
    EXPECT_TRUE(LentThread::IsOffered());
  }
}

TEST(LentThreadTest, TurnsNeverOverlapAndEachThreadsPostsKeepTheirOrder) {
  constexpr int kPosts = 20'000;
  constexpr size_t kThreads = 3;
  Shard shard("test");
  shard.Start();
  std::array<int, kThreads> last{};
  int count = 0;  // loses steps where two threads are in a turn
  {
    std::vector<std::jthread> threads;
    threads.reserve(kThreads);
    for (int& mine : last) {
      threads.emplace_back([&] {
        for (int i = 1; i <= kPosts; ++i) {
          const LentThread lent;
          if (i % 7 == 0) boost::asio::post(shard.io(), [&count] { ++count; });
          shard.Post([&count, &mine, i] {
            EXPECT_EQ(std::exchange(mine, i), i - 1);
            const int before = count;
            if (i % 100 == 0) std::this_thread::yield();
            count = before + 1;
          });
        }
      });
    }
  }
  AwaitPosts(shard);
  EXPECT_EQ(count, kThreads * (kPosts + kPosts / 7));
}

}  // namespace
}  // namespace jangada
