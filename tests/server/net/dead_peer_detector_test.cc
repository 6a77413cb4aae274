// A far end that has vanished is told from one that lives and takes nothing.
#include "server/net/dead_peer_detector.h"

#include <fcntl.h>
#include <netinet/tcp.h>

#include "tests/server/net/connection.h"

namespace jangada::server {
namespace {

constexpr int64_t kPatienceMs = 1'000;

int64_t NowUs() {
  using namespace std::chrono;
  return duration_cast<microseconds>(steady_clock::now().time_since_epoch()).count();
}

/// A connection and its accepted end.
class DeadPeerDetectorTest : public ::testing::Test {
 protected:
  void SetUp() override {
    auto listening = ListenOn("127.0.0.1", 0);
    ASSERT_TRUE(listening.ok()) << listening.error();
    far_ = std::make_unique<Connection>(listening->port);
    near_ = accept4(listening->sockets.front(), nullptr, nullptr, SOCK_CLOEXEC | SOCK_NONBLOCK);
    for (const int fd : listening->sockets) close(fd);
    ASSERT_GE(near_, 0);
  }
  void TearDown() override { close(near_); }

  /// Sends until the system takes no more.
  void Fill() const {
    const std::string bytes(1 << 16, 'x');
    while (send(near_, bytes.data(), bytes.size(), MSG_NOSIGNAL) > 0) continue;
    EXPECT_EQ(errno, EAGAIN);
  }
  /// Whether the watch, asked often, finds it vanished within this time.
  bool VanishesWithin(int64_t ms) {
    DeadPeerDetector watch(kPatienceMs);
    for (const int64_t end_us = NowUs() + ms * 1000; NowUs() < end_us;) {
      if (watch.HasVanished(near_, NowUs())) return true;
      std::this_thread::sleep_for(std::chrono::milliseconds(20));
    }
    return false;
  }

  std::unique_ptr<Connection> far_;
  int near_ = -1;
};

TEST_F(DeadPeerDetectorTest, WhoLivesAndTakesNothingHasNotVanished) {
  Fill();
  EXPECT_FALSE(VanishesWithin(3 * kPatienceMs));
}

TEST_F(DeadPeerDetectorTest, WhoIsSentNothingHasNotVanished) {
  EXPECT_FALSE(VanishesWithin(2 * kPatienceMs));
}

TEST_F(DeadPeerDetectorTest, WhoAcknowledgesNothingHas) {
  far_->Vanish();
  EXPECT_EQ(send(near_, "x", 1, MSG_NOSIGNAL), 1);
  EXPECT_TRUE(VanishesWithin(60 * kPatienceMs));
}

TEST_F(DeadPeerDetectorTest, WhoVanishesWithFullHandsHas) {
  Fill();
  far_->Vanish();
  EXPECT_TRUE(VanishesWithin(60 * kPatienceMs));
}

TEST_F(DeadPeerDetectorTest, TheSystemDropsItWhereAllClientsRead) {
  DropVanished(near_);
  int value = 0;
  socklen_t length = sizeof value;
  ASSERT_EQ(getsockopt(near_, IPPROTO_TCP, TCP_USER_TIMEOUT, &value, &length), 0);
  EXPECT_EQ(value, kVanishedMs);
  ASSERT_EQ(getsockopt(near_, SOL_SOCKET, SO_KEEPALIVE, &value, &length), 0);
  EXPECT_NE(value, 0);
  int idle = 0, every = 0, questions = 0;
  getsockopt(near_, IPPROTO_TCP, TCP_KEEPIDLE, &idle, &length);
  getsockopt(near_, IPPROTO_TCP, TCP_KEEPINTVL, &every, &length);
  getsockopt(near_, IPPROTO_TCP, TCP_KEEPCNT, &questions, &length);
  EXPECT_EQ(idle + every * questions, kVanishedMs / 1000);
}

}  // namespace
}  // namespace jangada::server
