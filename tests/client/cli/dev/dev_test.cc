// The parts of `jangada dev` that need no node. tests/integration/dev_test.py runs the command.
#include <gtest/gtest.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <future>
#include <set>

#include "client/cli/dev/fault_schedule.h"
#include "client/cli/dev/network.h"

namespace jangada::client::dev {
namespace {

std::vector<FaultKind> NextKinds(FaultSchedule& schedule, size_t count) {
  std::vector<FaultKind> kinds;
  while (kinds.size() < count) kinds.push_back(schedule.Next().kind);
  return kinds;
}

TEST(FaultScheduleTest, EachRoundHasEveryKindOnce) {
  FaultSchedule schedule({"cut", "all"}, 1);
  for (int round = 0; round < 20; ++round) {
    EXPECT_TRUE(std::ranges::is_permutation(NextKinds(schedule, 5), schedule.kinds()));
  }
}

TEST(FaultScheduleTest, OnlyTheSeedDecidesTheOrder) {
  FaultSchedule first({"kill", "cut"}, 7), again({"cut", "kill"}, 7), other({"kill", "cut"}, 8);
  const std::vector<FaultKind> order = NextKinds(first, 60);
  EXPECT_EQ(std::set(order.begin(), order.end()), (std::set{FaultKind::kKill, FaultKind::kCut}));
  EXPECT_EQ(NextKinds(again, 60), order);
  EXPECT_NE(NextKinds(other, 60), order);
}

/// The test plays both the client and the node.
class DevRelayTest : public testing::Test {
 protected:
  ~DevRelayTest() override {
    for (const int fd : sockets_) close(fd);
  }

  /// `call`: bind or connect.
  int Open(uint16_t port, int (*call)(int, const sockaddr*, socklen_t)) {
    const int fd = sockets_.emplace_back(socket(AF_INET, SOCK_STREAM, 0));
    const int on = 1;
    const timeval patience{60, 0};
    setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
    setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof patience);
    const sockaddr_in address{AF_INET, htons(port), {htonl(INADDR_LOOPBACK)}};
    EXPECT_EQ(call(fd, reinterpret_cast<const sockaddr*>(&address), sizeof address), 0);
    return fd;
  }
  void Connect() {
    ASSERT_EQ(listen(listener_, 1), 0);
    client_ = Open(relay_port_, ::connect);
    node_ = sockets_.emplace_back(accept(listener_, nullptr, nullptr));
  }
  /// What arrives of `text`.
  static std::string Pass(int from, int to, const std::string& text) {
    [[maybe_unused]] const auto sent =
        std::async(std::launch::async, ::send, from, text.data(), text.size(), MSG_NOSIGNAL);
    std::string arrived(text.size(), '\0');
    const ssize_t bytes = recv(to, arrived.data(), arrived.size(), MSG_WAITALL);
    return bytes < 0 && errno == ECONNRESET ? "reset" : arrived;
  }
  std::string Ask() {
    EXPECT_EQ(Pass(client_, node_, "request"), "request");
    return Pass(node_, client_, "answer");
  }

  Network network_;
  const uint16_t node_port_ = network_.ReservePort().value();
  const uint16_t relay_port_ = network_.RelayTo(node_port_, Api::kKafka).value();
  std::vector<int> sockets_;
  const int listener_ = Open(node_port_, ::bind);
  int client_ = -1;
  int node_ = -1;
};

TEST_F(DevRelayTest, PassesMegabytesUnchangedAndAnswersAClientThatHasFinishedSending) {
  Connect();
  std::string text;
  while (text.size() < (8U << 20)) text += std::to_string(text.size());
  EXPECT_TRUE(Pass(client_, node_, text) == text);
  shutdown(client_, SHUT_WR);
  char byte = 0;
  EXPECT_EQ(recv(node_, &byte, 1, 0), 0);
  EXPECT_TRUE(Pass(node_, client_, text) == text);
}

TEST_F(DevRelayTest, ACutPassesTheRequestAndLosesItsAnswer) {
  Connect();
  network_.SetCutting(true);
  EXPECT_EQ(Pass(node_, client_, "unasked"), "unasked");
  EXPECT_EQ(Ask(), "reset");
  EXPECT_EQ(network_.cuts(Api::kKafka), 1);
  EXPECT_EQ(network_.cuts(Api::kGrpc), 0);
  network_.SetCutting(false);
  Connect();
  for (int i = 0; i < 10; ++i) EXPECT_EQ(Ask(), "answer");
}

TEST_F(DevRelayTest, NewConnectionsAreCutAtDifferentRequests) {
  network_.SetCutting(true);
  for (int spared = 1; spared <= 3; ++spared) {
    Connect();
    for (int i = 0; i < spared; ++i) EXPECT_EQ(Ask(), "answer");
    EXPECT_EQ(Ask(), "reset");
  }
}

}  // namespace
}  // namespace jangada::client::dev
