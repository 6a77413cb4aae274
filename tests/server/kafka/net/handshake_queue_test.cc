#include "server/kafka/net/handshake_queue.h"

#include <gtest/gtest.h>

#include <deque>
#include <string>
#include <utility>

namespace jangada::server::kafka {
namespace {

struct FakeHandshake final : HandshakeQueue::Handshake {
  explicit FakeHandshake(std::string its_address) : from(std::move(its_address)) {}
  const std::string& address() const override { return from; }
  bool IsStalled(int64_t) const override { return stalled; }
  void OnBegun() override { state = 'b'; }
  void OnEvicted() override { state = 'e'; }

  std::string from;
  bool stalled = false;
  char state = 'w';
};

class HandshakeQueueTest : public ::testing::Test {
 protected:
  void Add(const std::string& address, int count = 1) {
    for (int i = 0; i < count; ++i) queue_.Add(&all_.emplace_back(address), 0);
  }
  void Fill(const std::string& address) {
    for (int i = 0; i < 4; ++i) {
      Add(address);
      queue_.OnStepDone(&all_.back(), 0);
    }
  }
  /// One letter for each: waiting, begun or evicted.
  std::string States() const {
    std::string states;
    for (const FakeHandshake& one : all_) states += one.state;
    return states;
  }

  std::deque<FakeHandshake> all_;
  HandshakeQueue queue_{4};
};

TEST_F(HandshakeQueueTest, FewWaitForTheirFirstStepAndTheNewestFollows) {
  Add("crowd", 5);
  EXPECT_EQ(States(), "bbwww");
  queue_.OnStepDone(&all_[0], 0);
  queue_.OnStepDone(&all_[0], 0);
  EXPECT_EQ(States(), "bbwwb");
  queue_.Remove(&all_[3], 0);
  queue_.Remove(&all_[1], 0);
  EXPECT_EQ(States(), "bbbwb");
}

TEST_F(HandshakeQueueTest, AnotherAddressGoesBeforeACrowd) {
  Add("crowd", 2);
  Add("other");
  Add("crowd", 2);
  queue_.OnStepDone(&all_[0], 0);
  EXPECT_EQ(States(), "bbbww");
}

TEST_F(HandshakeQueueTest, ANewcomerWaitsUntilOneEndsOrItsClientStalls) {
  Fill("crowd");
  Add("crowd", 2);
  queue_.Advance(3'600'000'000);
  EXPECT_EQ(States(), "bbbbww");
  queue_.Remove(&all_[0], 0);
  EXPECT_EQ(States(), "bbbbwb");
  all_[2].stalled = true;
  queue_.Advance(0);
  EXPECT_EQ(States(), "bbebbb");
}

TEST_F(HandshakeQueueTest, OneAddressCannotKeepAnotherOut) {
  Fill("crowd");
  Fill("other");
  queue_.Remove(&all_[0], 0);  // evicted already
  EXPECT_EQ(States(), "eebbbbww");
}

}  // namespace
}  // namespace jangada::server::kafka
