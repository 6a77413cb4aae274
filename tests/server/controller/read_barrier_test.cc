// Controller::AwaitCurrentMetadata: a node learns that its metadata holds all that was decided.
#include <string>
#include <utility>
#include <vector>

#include "controller_fixture.h"
#include "gtest/gtest.h"
#include "server/controller/barrier_call.h"

namespace jangada::server {
namespace {

class ReadBarrierTest : public ControllerTest {
 protected:
  using Methods = std::vector<std::string>;

  /// Node 1 leads, and notes the calls that it gets.
  void BootAndNoteCalls() {
    BootThree();
    network_.SetHandler(NodeId(1), [this](NodeId from, const PeerCall& call, auto reply) {
      methods_.push_back(call.method);
      node(1).controller->OnPeerCall(from, call, std::move(reply));
    });
  }

  Status Barrier(int at) {
    return Wait([&](Callback<Status> done) {
      node(at).controller->AwaitCurrentMetadata(2 * kSecond, std::move(done));
    });
  }

  void ExpectThatALaggingNodeWaitsForItsLog() {
    const size_t applied = log_.entries.size();
    log_.machines.erase(NodeId(3));
    ASSERT_TRUE(CreateTopic(1, Topic("t", 1, 1)).ok());
    const raft::Index last = log_.last;
    const Status lagging = Barrier(3);
    ASSERT_FALSE(lagging.ok());
    EXPECT_EQ(lagging.error().code, ErrorCode::kUnavailable);

    methods_.clear();
    executor_.After(kSecond, [this, applied] {
      for (size_t i = applied; i < log_.entries.size(); ++i)
        node(3).machine->Apply(log_.entries[i]);
    });
    EXPECT_TRUE(Barrier(3).ok());
    EXPECT_NE(node(3).metadata->FindTopic("t"), nullptr);
    EXPECT_EQ(log_.last, last) << "a barrier writes nothing";
  }

  Methods methods_;
};

TEST_F(ReadBarrierTest, ALaggingNodeWaitsForItsLog) {
  BootAndNoteCalls();
  ExpectThatALaggingNodeWaitsForItsLog();
  EXPECT_EQ(methods_, Methods{kReadBarrierMethod});
}

TEST_F(ReadBarrierTest, ALeaderThatWasReplacedLetsNoNodePass) {
  BootThree();
  EXPECT_TRUE(Barrier(1).ok());
  log_.deposed = std::exchange(log_.leader, std::nullopt);
  EXPECT_FALSE(Barrier(1).ok());
  EXPECT_FALSE(Barrier(2).ok());
}

TEST_F(ReadBarrierTest, ItWaitsForTheNextLeader) {
  BootThree();
  node(1).TakeDown();
  executor_.After(kSecond, [this] { Lead(2); });
  EXPECT_TRUE(Barrier(3).ok());
}

TEST_F(ReadBarrierTest, AnAnswerWithoutAVersionLetsNoNodePass) {
  BootThree();
  for (const char* answer : {"", "\xff"}) {
    network_.SetHandler(NodeId(1), [answer](NodeId, const PeerCall&, auto reply) {
      reply(Bytes(std::string(answer)));
    });
    EXPECT_FALSE(Barrier(2).ok());
  }
}

}  // namespace
}  // namespace jangada::server
