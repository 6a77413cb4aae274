// As few of gRPC's threads poll as the load needs, and never none.
#include "server/net/grpc_pollers.h"

#include <grpcpp/generic/generic_stub.h>
#include <grpcpp/grpcpp.h>
#include <gtest/gtest.h>

#include <chrono>
#include <functional>
#include <future>
#include <list>
#include <thread>
#include <vector>

#include "server/net/grpc_poller_count.h"

namespace jangada::server {
namespace {

using Change = PollerCount::Change;
constexpr std::chrono::seconds kPatience{20};

TEST(PollerCountTest, OneMoreComesAtOnceAndOneGoesAfterACalmSecond) {
  for (const PollerCount::Tick& cause :
       {PollerCount::Tick{.polling = 2, .busy_cores = 1.5}, {.polling = 2, .answered = false}}) {
    PollerCount count;
    EXPECT_EQ(count.OnTick(cause), Change::kMore);
    for (int i = 1; i < PollerCount::kCalmTicks; ++i) {
      EXPECT_EQ(count.OnTick({.polling = 3, .busy_cores = 0.9}), Change::kNone);
    }
    EXPECT_EQ(count.OnTick({.polling = 3, .busy_cores = 0.9}), Change::kFewer);
    EXPECT_EQ(count.OnTick({.polling = 2, .busy_cores = 0.9}), Change::kNone);
  }
}

TEST(PollerCountTest, ThreadsThatWorkALittleAreSeldomProbed) {
  PollerCount count;
  const auto probes_in_a_second = [&count](double busy_cores) {
    int probes = 0;
    for (int i = 0; i < PollerCount::kCalmTicks; ++i) {
      count.OnTick({.busy_cores = busy_cores});
      probes += count.WantsProbe() ? 1 : 0;
    }
    return probes;
  };
  EXPECT_EQ(probes_in_a_second(0.05), PollerCount::kCalmTicks);  // others may be found yet
  probes_in_a_second(0.05);
  EXPECT_EQ(probes_in_a_second(0.05), 2);
  EXPECT_EQ(probes_in_a_second(0), PollerCount::kCalmTicks - 1);
  EXPECT_EQ(probes_in_a_second(0.3), PollerCount::kCalmTicks);
  int probes_when_idle = 0;
  for (int i = 0; i < PollerCount::kCalmTicks; ++i) {
    count.OnTick({.busy_cores = i % 2 == 0 ? 0.01 : 0});  // heartbeats
    probes_when_idle += count.WantsProbe() ? 1 : 0;
  }
  EXPECT_EQ(probes_when_idle, 1);
}

class GrpcPollersTest : public testing::Test {
 protected:
  struct Call {
    grpc::ClientContext context;
    grpc::ByteBuffer response;
    std::promise<void> returned;
  };

  std::future<void> InCallback(const std::function<void()>& task) {
    Call& call = calls_.emplace_back();
    std::future<void> returned = call.returned.get_future();
    stub_.UnaryCall(&call.context, "/test/Call", {}, &request_, &call.response,
                    [&call, task](const grpc::Status&) {
                      task();
                      std::promise<void>(std::move(call.returned)).set_value();
                    });
    return returned;
  }

  /// gRPC's threads take turns only while there are callbacks.
  bool AwaitParked(const GrpcPollers& pollers, int count) {
    const auto deadline = std::chrono::steady_clock::now() + kPatience;
    while (pollers.parked() < count && std::chrono::steady_clock::now() < deadline) {
      InCallback([] {}).wait();
      std::this_thread::sleep_for(std::chrono::milliseconds(10));
    }
    return pollers.parked() >= count;
  }

 private:
  grpc::GenericStub stub_{grpc::CreateChannel("", nullptr)};
  const grpc::Slice nothing_;
  const grpc::ByteBuffer request_{&nothing_, 1};
  std::list<Call> calls_;
};

TEST_F(GrpcPollersTest, ParkedThreadsAreLetGoWhileTheOthersAreHeldUp) {
  const GrpcPollers pollers;
  ASSERT_TRUE(AwaitParked(pollers, 1));
  std::promise<void> release;
  const std::shared_future<void> released = release.get_future();
  std::vector<std::future<void>> held;
  const auto deadline = std::chrono::steady_clock::now() + kPatience;
  while (pollers.parked() > 0 && std::chrono::steady_clock::now() < deadline) {
    held.push_back(InCallback([released] { released.wait(); }));
    std::this_thread::sleep_for(std::chrono::milliseconds(10));
  }
  EXPECT_EQ(pollers.parked(), 0);
  release.set_value();
  for (const std::future<void>& one : held) one.wait();
  EXPECT_TRUE(AwaitParked(pollers, 1)) << "they are parked again";
}

TEST_F(GrpcPollersTest, AllThreadsWorkAgainAfterItsEnd) {
  {
    const GrpcPollers pollers;
    ASSERT_TRUE(AwaitParked(pollers, 1));
  }
  std::promise<void> second;
  const std::future<void> second_ran = second.get_future();
  const std::future<void> first =
      InCallback([&] { EXPECT_EQ(second_ran.wait_for(kPatience), std::future_status::ready); });
  InCallback([&second] { second.set_value(); }).wait();
  first.wait();
}

}  // namespace
}  // namespace jangada::server
