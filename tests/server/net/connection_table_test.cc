// Who gets a place among the connections of a node, and who gives way.
#include "server/net/connection_table.h"

#include <gtest/gtest.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <utility>
#include <vector>

namespace jangada::server {
namespace {

using Port = ConnectionTable::Port;

constexpr size_t kCapacity = 40;

class ConnectionTableTest : public ::testing::Test {
 protected:
  ~ConnectionTableTest() override {
    for (const std::array<int, 2>& pair : pairs_) {
      for (const int fd : pair) close(fd);
    }
  }

  /// Whether it was admitted. The connections are numbered from 0.
  bool Connect(const std::string& address, bool proves, Port port = Port::kGrpc) {
    std::array<int, 2>& pair = pairs_.emplace_back();
    EXPECT_EQ(socketpair(AF_UNIX, SOCK_STREAM, 0, pair.data()), 0);
    const FarEnd far_end(address, static_cast<uint16_t>(pairs_.size()));
    const bool admitted = table_.Admit(pair[0], port, far_end);
    if (admitted && proves) table_.Prove(port, far_end);
    return admitted;
  }
  size_t Fill(const std::string& address, bool proves, size_t count, Port port = Port::kGrpc) {
    size_t admitted = 0;
    for (size_t i = 0; i < count; ++i) admitted += Connect(address, proves, port) ? 1U : 0U;
    return admitted;
  }
  std::vector<size_t> Cut() const {
    std::vector<size_t> cut;
    for (size_t i = 0; i < pairs_.size(); ++i) {
      pollfd end{pairs_[i][1], POLLIN, 0};
      if (poll(&end, 1, 0) > 0) cut.push_back(i);
    }
    return cut;
  }

  ConnectionTable table_{[] { return kCapacity; }};
  std::vector<std::array<int, 2>> pairs_;
};

TEST_F(ConnectionTableTest, OneAddressMayUseAllUntilAnotherComes) {
  EXPECT_EQ(Fill("a", /*proves=*/true, kCapacity + 1), kCapacity);
  EXPECT_TRUE(Cut().empty());
  EXPECT_TRUE(Connect("b", /*proves=*/true));
  EXPECT_EQ(Cut(), std::vector<size_t>{kCapacity - 1});  // the newest
  EXPECT_EQ(Fill("b", /*proves=*/true, kCapacity), kCapacity / 2 - 1);
}

TEST_F(ConnectionTableTest, ConnectionsWithoutARequestGiveWayAlsoToTheirOwnAddress) {
  EXPECT_TRUE(Connect("a", /*proves=*/true));
  EXPECT_EQ(Fill("a", /*proves=*/false, kCapacity + 1), kCapacity + 1);
  EXPECT_EQ(Cut(), (std::vector<size_t>{1, 2}));
}

TEST_F(ConnectionTableTest, TheLastPlacesAreForTheGrpcPort) {
  EXPECT_EQ(Fill("a", /*proves=*/true, kCapacity, Port::kKafka), kCapacity - kCapacity / 4);
  EXPECT_TRUE(Connect("a", /*proves=*/true));
  EXPECT_TRUE(Cut().empty());
}

TEST_F(ConnectionTableTest, AClosedConnectionLeavesItsPlaceAndItsDescriptorIsNotCut) {
  EXPECT_EQ(Fill("a", /*proves=*/true, kCapacity), kCapacity);
  // Another socket gets the descriptor of the connection that would give way.
  std::array<int, 2> other{};
  ASSERT_EQ(socketpair(AF_UNIX, SOCK_STREAM, 0, other.data()), 0);
  ASSERT_GE(dup2(other[0], pairs_.back()[0]), 0);
  close(other[0]);
  close(std::exchange(pairs_.back()[1], other[1]));
  EXPECT_TRUE(Connect("a", /*proves=*/true));
  EXPECT_TRUE(Cut().empty());
}

}  // namespace
}  // namespace jangada::server
