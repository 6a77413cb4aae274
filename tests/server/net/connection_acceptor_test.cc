// The listening end of a gRPC port against whoever connects and says nothing, or something else.
#include "server/net/connection_acceptor.h"

#include <netinet/tcp.h>
#include <sys/resource.h>

#include <atomic>
#include <cstring>
#include <memory>

#include "tests/server/net/connection.h"

namespace jangada::server {
namespace {

constexpr auto kPreface = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";

/// A door behind which nobody talks; what is handed over is kept open until its end.
class ConnectionAcceptorTest : public ::testing::Test {
 protected:
  void Open(ConnectionAcceptor::Options options, bool with_tls = false) {
    options.name = "test";
    options.answer = "this port speaks gRPC";
    door_ = std::make_unique<ConnectionAcceptor>(std::move(options));
    ASSERT_TRUE(door_->Open("127.0.0.1", 0).ok());
    const ConnectionAcceptor::TlsHandler keep = [this](int fd, const std::string& hello) {
      const std::lock_guard lock(mutex_);
      handed_over_.push_back(fd);
      hello_ = hello;
      niceness_ = getpriority(PRIO_PROCESS, 0);
    };
    door_->Start([keep](int fd) { keep(fd, ""); }, with_tls ? keep : nullptr);
  }
  void TearDown() override {
    door_->Stop();
    for (const int fd : handed_over_) close(fd);
  }
  size_t handed_over() {
    const std::lock_guard lock(mutex_);
    return handed_over_.size();
  }
  bool WaitForHandedOver(size_t count) {
    return Eventually([&] { return handed_over() >= count; });
  }
  bool WaitForPending(size_t count) {
    return Eventually([&] { return door_->pending() == count; });
  }
  /// It speaks as gRPC's clients do, and was handed over.
  Connection Speaker() {
    Connection one(door_->port());
    const size_t before = handed_over();
    one.Say(kPreface);
    EXPECT_TRUE(WaitForHandedOver(before + 1));
    return one;
  }

  std::unique_ptr<ConnectionAcceptor> door_;
  std::mutex mutex_;
  std::vector<int> handed_over_;
  std::string hello_;
  int niceness_ = 0;  // of the thread that handed over
};

// ---- TLS ----

const std::string kTlsRecord("\x16\x03\x01\x00\x05hello", 10);

TEST_F(ConnectionAcceptorTest, HandsOverTlsWithItsWholeFirstRecordAndNoMore) {
  Open({}, /*with_tls=*/true);
  const Connection client(door_->port());
  for (const char byte : kTlsRecord + "more") client.Say(std::string(1, byte));
  ASSERT_TRUE(WaitForHandedOver(1));
  EXPECT_EQ(hello_, kTlsRecord);
  EXPECT_EQ(door_->pending(), 1u);
  shutdown(handed_over_.front(), SHUT_RDWR);
  EXPECT_TRUE(WaitForPending(0));
}

TEST_F(ConnectionAcceptorTest, CutsTheOldestTlsHandshakeForANewConnection) {
  Open({.pending = 1}, /*with_tls=*/true);
  const Connection first(door_->port());
  first.Say(kTlsRecord);
  ASSERT_TRUE(WaitForHandedOver(1));
  const Connection second = Speaker();
  EXPECT_TRUE(Eventually([&] { return first.IsCut(); }));
}

TEST_F(ConnectionAcceptorTest, ACrowdDoesNotCutAHandshakeThatWasBegun) {
  Open({.pending = 4}, /*with_tls=*/true);
  const Connection begun(door_->port());
  begun.Say(kTlsRecord);
  ASSERT_TRUE(WaitForHandedOver(1));
  std::vector<Connection> crowd;
  for (int i = 0; i < 10; ++i) crowd.emplace_back(door_->port());
  EXPECT_TRUE(Eventually([&] { return CountCut(crowd) + (begun.IsCut() ? 1 : 0) == 7; }));
  EXPECT_FALSE(begun.IsCut());
}

TEST_F(ConnectionAcceptorTest, TheWaitForItsTurnDoesNotCountAgainstAHandshake) {
  Open({.patience_us = 2'000'000, .handshake_burst = 0, .handshake_interval_us = 3'600'000'000},
       /*with_tls=*/true);
  const Connection queued(door_->port());
  queued.Say(kTlsRecord);
  const Connection later(door_->port());
  EXPECT_TRUE(Eventually([&] { return later.IsCut(); }));
  EXPECT_FALSE(queued.IsCut());
}

TEST_F(ConnectionAcceptorTest, BeginsTlsHandshakesAtALowPriority) {
  constexpr int kNicest = 19;
  Open({}, /*with_tls=*/true);
  const Connection client(door_->port());
  client.Say(kTlsRecord);
  ASSERT_TRUE(WaitForHandedOver(1));
  EXPECT_EQ(niceness_, std::min(getpriority(PRIO_PROCESS, 0) + 10, kNicest));
}

TEST_F(ConnectionAcceptorTest, PacesTlsHandshakesBeyondABurst) {
  Open({.handshake_burst = 1, .handshake_interval_us = 100'000}, /*with_tls=*/true);
  const auto began = std::chrono::steady_clock::now();
  std::list<Connection> clients;
  for (int i = 0; i < 4; ++i) clients.emplace_back(door_->port()).Say(kTlsRecord);
  ASSERT_TRUE(WaitForHandedOver(4));
  EXPECT_GE(std::chrono::steady_clock::now() - began, std::chrono::milliseconds(299));
}

TEST_F(ConnectionAcceptorTest, AnAdmissionLetsTheNextHandshakeBegin) {
  Open({.handshake_burst = 1, .handshake_interval_us = 3'600'000'000}, /*with_tls=*/true);
  for (size_t count = 1; count <= 3; ++count) {
    const Connection client(door_->port());
    client.Say(kTlsRecord);
    ASSERT_TRUE(WaitForHandedOver(count));
    door_->OnAdmitted("ipv4:127.0.0.1:" + std::to_string(FarEndOf(handed_over_.back())->second));
  }
}

class BehindGrpcTest : public ConnectionAcceptorTest {
 protected:
  /// Four handshakes are begun, whose clients have sent more. Then a fifth client says hello.
  void FallBehind(int64_t patience_us) {
    Open({.patience_us = patience_us}, /*with_tls=*/true);
    for (size_t count = 1; count <= 4; ++count) {
      clients_.emplace_back(door_->port()).Say(kTlsRecord + "more");
      ASSERT_TRUE(WaitForHandedOver(count));
    }
    clients_.emplace_back(door_->port()).Say(kTlsRecord);
  }

  std::list<Connection> clients_;
};

TEST_F(BehindGrpcTest, NoHandshakeBeginsUntilItHasReadThoseThatWereBegun) {
  FallBehind(3'600'000'000);
  // Plaintext passes at once. After the second, the fifth hello has certainly been looked at.
  for (int i = 0; i < 2; ++i) Speaker();
  EXPECT_EQ(handed_over(), 6u);
  std::unique_lock lock(mutex_);
  char bytes[4];
  ASSERT_EQ(recv(handed_over_.front(), bytes, sizeof bytes, 0), 4);
  lock.unlock();
  EXPECT_TRUE(WaitForHandedOver(7));
}

TEST_F(BehindGrpcTest, ConnectionsThatItNeverReadsKeepNobodyOut) {
  FallBehind(2'000'000);
  EXPECT_TRUE(WaitForHandedOver(5));
}

// ---- first bytes ----

TEST_F(ConnectionAcceptorTest, HandsOverWhoSpeaksHttp2WithAllThatHeSaid) {
  Open({});
  const Connection client = Speaker();
  EXPECT_EQ(door_->pending(), 0u);
  char bytes[64];
  const ssize_t got = recv(handed_over_.front(), bytes, sizeof bytes, MSG_DONTWAIT);
  EXPECT_EQ(std::string(bytes, static_cast<size_t>(std::max<ssize_t>(got, 0))), kPreface);
  EXPECT_FALSE(client.IsCut());
}

TEST_F(ConnectionAcceptorTest, TheSystemDropsAConnectionWhoseFarEndHasVanished) {
  Open({});
  const Connection client = Speaker();
  int value = 0;
  socklen_t length = sizeof value;
  ASSERT_EQ(getsockopt(handed_over_.front(), IPPROTO_TCP, TCP_USER_TIMEOUT, &value, &length), 0);
  EXPECT_EQ(value, kVanishedMs);
}

TEST_F(ConnectionAcceptorTest, HandsOverAConnectionWhoseFirstBytesComeOneByOne) {
  Open({});
  const Connection client(door_->port());
  for (const char* at = kPreface; *at != '\0'; ++at) client.Say(std::string(1, *at));
  EXPECT_TRUE(WaitForHandedOver(1));
  char byte = 0;
  EXPECT_EQ(recv(handed_over_.front(), &byte, 1, MSG_DONTWAIT), 1) << "a single byte is readable";
}

TEST_F(ConnectionAcceptorTest, ABrowserReadsTheSentence) {
  Open({});
  const Connection browser(door_->port());
  browser.Say("GET / HTTP/1.1\r\nHost: x\r\n\r\n");
  const std::string answer = browser.ReadToEnd();
  EXPECT_TRUE(answer.starts_with("HTTP/1.1 400 ")) << answer;
  EXPECT_TRUE(answer.ends_with("\r\n\r\nthis port speaks gRPC\n")) << answer;
  EXPECT_EQ(handed_over(), 0u);
}

TEST_F(ConnectionAcceptorTest, TheSentenceArrivesThoughMuchIsSaid) {
  Open({});
  const Connection talker(door_->port());
  talker.Say("POST / HTTP/1.1\r\n\r\n" + std::string(100'000, 'x'));
  talker.Finish();
  EXPECT_TRUE(talker.ReadToEnd().ends_with("this port speaks gRPC\n"));
  EXPECT_TRUE(WaitForPending(0));
}

TEST_F(ConnectionAcceptorTest, TooFewBytesAreAnsweredWhenNoMoreCanCome) {
  Open({});
  const Connection terse(door_->port());
  terse.Say("PRI");
  terse.Finish();
  EXPECT_EQ(terse.ReadToEnd(), "this port speaks gRPC\n");
}

TEST_F(ConnectionAcceptorTest, AKafkaClientIsSentNoTextForALength) {
  Open({});
  const Connection client(door_->port());
  client.Say(std::string("\0\0\0\x18\0\x12\0\x03", 8));
  EXPECT_EQ(client.ReadToEnd(), "");
}

TEST_F(ConnectionAcceptorTest, WhoWasAnsweredAndStaysIsCutWhenHisTimeIsOver) {
  Open({.patience_us = 200'000});
  const Connection stays(door_->port());
  stays.Say("GET / HTTP/1.1\r\n\r\n");
  EXPECT_TRUE(WaitForPending(0));
}

TEST_F(ConnectionAcceptorTest, WhoLeavesWithoutAWordIsForgotten) {
  Open({});
  {
    const Connection probe(door_->port());
    EXPECT_TRUE(WaitForPending(1));
  }
  EXPECT_TRUE(WaitForPending(0));
}

// ---- strangers ----

TEST_F(ConnectionAcceptorTest, OldestStrangerIsCutForTheNewest) {
  Open({.pending = 3, .pending_of_address = 3});
  std::vector<Connection> all;
  for (size_t i = 0; i < 5; ++i) {
    all.emplace_back(door_->port());
    ASSERT_TRUE(WaitForPending(std::min<size_t>(i + 1, 3)));
  }
  EXPECT_TRUE(Eventually([&] { return all[0].IsCut() && all[1].IsCut(); }));
  EXPECT_EQ(CountCut(all), 2u);
}

TEST_F(ConnectionAcceptorTest, OneAddressTakesNoRoomFromTheOthers) {
  Open({.pending = 10, .pending_of_address = 2});
  const Connection other(door_->port(), "127.0.0.2");
  ASSERT_TRUE(WaitForPending(1));
  std::vector<Connection> many;
  for (int i = 0; i < 20; ++i) many.emplace_back(door_->port());
  EXPECT_TRUE(Eventually([&] { return CountCut(many) == 18; }));
  EXPECT_FALSE(other.IsCut());
}

TEST_F(ConnectionAcceptorTest, SilentStrangerIsCutWhenItsTimeIsOver) {
  Open({.patience_us = 100'000});
  const Connection silent(door_->port());
  const Connection speaks = Speaker();
  EXPECT_TRUE(Eventually([&] { return silent.IsCut(); }));
  EXPECT_FALSE(speaks.IsCut());
  EXPECT_EQ(door_->pending(), 0u);
}

TEST_F(ConnectionAcceptorTest, WhoSpokeStaysAStrangerUntilAdmittedWhereThatIsAsked) {
  Open({.waits_for_admission = true, .patience_us = 500'000});
  const Connection silent = Speaker();
  const Connection known = Speaker();
  EXPECT_EQ(door_->pending(), 2u);
  door_->OnAdmitted(known.Name());
  EXPECT_TRUE(Eventually([&] { return silent.IsCut(); }));
  EXPECT_FALSE(known.IsCut());
  EXPECT_EQ(door_->pending(), 0u);
}

TEST_F(ConnectionAcceptorTest, WhoIsKnownIsNoStrangerWhateverGrpcCallsIt) {
  Open({.waits_for_admission = true, .pending = 1, .pending_of_address = 1});
  const Connection first = Speaker();
  door_->OnAdmitted("nonsense");
  door_->OnAdmitted("ipv6:%5B::1%5D:1");
  EXPECT_EQ(door_->pending(), 1u);
  door_->OnAdmitted(first.Name());
  EXPECT_EQ(door_->pending(), 0u);
  const Connection second = Speaker();
  EXPECT_FALSE(first.IsCut());
}

TEST(ConnectionAcceptor, KnowsAnIpv6ConnectionByTheNameThatGrpcGivesIt) {
  ConnectionAcceptor door({.name = "test", .waits_for_admission = true});
  if (!door.Open("::1", 0).ok()) GTEST_SKIP() << "this machine has no IPv6";
  std::atomic<int> handed_over = -1;
  door.Start([&](int fd) { handed_over = fd; });
  const int fd = socket(AF_INET6, SOCK_STREAM, 0);
  sockaddr_in6 address{};
  address.sin6_family = AF_INET6;
  address.sin6_addr = in6addr_loopback;
  address.sin6_port = htons(door.port());
  socklen_t length = sizeof address;
  ASSERT_EQ(connect(fd, reinterpret_cast<sockaddr*>(&address), length), 0);
  ASSERT_EQ(getsockname(fd, reinterpret_cast<sockaddr*>(&address), &length), 0);
  ASSERT_GT(send(fd, kPreface, std::strlen(kPreface), MSG_NOSIGNAL), 0);
  ASSERT_TRUE(Eventually([&] { return door.pending() == 1 && handed_over >= 0; }));
  door.OnAdmitted("ipv6:%5B::1%5D:" + std::to_string(ntohs(address.sin6_port)));
  EXPECT_EQ(door.pending(), 0u);
  door.Stop();
  close(fd);
  close(handed_over);
}

TEST(ConnectionAcceptor, PortThatCannotBeHadIsRefusedWithTheReason) {
  ConnectionAcceptor door({}), second({});
  ASSERT_TRUE(door.Open("127.0.0.1", 0).ok());
  const auto refusal = [&](const std::string& host, uint16_t port) {
    const Status opened = second.Open(host, port);
    return opened.ok() ? "" : opened.error().message;
  };
  EXPECT_EQ(refusal("127.0.0.1", door.port()),
            "port " + std::to_string(door.port()) + " is in use by another process");
  // An address for documentation.
  EXPECT_EQ(refusal("192.0.2.1", 0), "this machine has no such address");
  EXPECT_NE(refusal("no.such.host.invalid", 1), "");
}

}  // namespace
}  // namespace jangada::server
