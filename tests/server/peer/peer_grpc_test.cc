// What this program replaces inside gRPC is in effect: server/net/grpc_handshaker.h and
// grpc_window_updates.h. After an upgrade of gRPC these fail, while everything else only gets
// slower.
#include <gtest/gtest.h>
#include <linux/tcp.h>
#include <netinet/in.h>
#include <openssl/ssl.h>

#include <filesystem>
#include <set>

#include "client/cli/cert/folder.h"
#include "server/net/grpc_handshaker.h"
#include "server/net/grpc_protector.h"
#include "server/net/grpc_tls.h"
#include "tests/server/net/tls_records.h"
#include "tests/server/peer/test_messages.h"
#include "tests/server/peer/test_node.h"

namespace jangada::server {
namespace {

constexpr GroupId kGroup{7};

std::unique_ptr<GrpcTls> NodeTls(const std::string& folder) {
  namespace cert = client::cert;
  const cert::Identity authority = cert::MakeAuthority().value();
  cert::Folder(folder).AddAuthority(authority).value();
  cert::Folder(folder)
      .Add("node", cert::Issue(authority, {"node", "", {"localhost"}}, 90).value())
      .value();
  const TlsContext::Options files{
      folder + "/node/tls.crt", folder + "/node/tls.key", folder + "/ca.crt", {"CN=node"}};
  return GrpcTls::Make(TlsContext::Open(files).value(), {}).value();
}

/// The threads that have sent or received a Finished message since the last call.
std::set<std::string> TakeHandshakeThreads() {
  static std::mutex mutex;
  static std::set<std::string> names;
  constexpr auto kOnNew = [](void* ssl, void*, CRYPTO_EX_DATA*, int, long, void*) {
    SSL_set_msg_callback(
        static_cast<SSL*>(ssl), [](int, int, int type, const void* message, size_t, SSL*, void*) {
          if (type != SSL3_RT_HANDSHAKE || *static_cast<const char*>(message) != SSL3_MT_FINISHED)
            return;
          char name[16];
          pthread_getname_np(pthread_self(), name, sizeof name);
          const std::lock_guard lock(mutex);
          names.insert(name);
        });
  };
  [[maybe_unused]] static const int once =
      SSL_get_ex_new_index(0, nullptr, kOnNew, nullptr, nullptr);
  const std::lock_guard lock(mutex);
  return std::exchange(names, {});
}

/// By all connections that this process accepted on `port`.
uint64_t PacketsSentFrom(uint16_t port) {
  uint64_t packets = 0;
  for (const auto& open : std::filesystem::directory_iterator("/proc/self/fd")) {
    const int fd = std::stoi(open.path().filename());
    sockaddr_in own{};
    tcp_info info{};
    socklen_t own_size = sizeof own, info_size = sizeof info;
    getsockname(fd, reinterpret_cast<sockaddr*>(&own), &own_size);
    getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &info_size);
    if (ntohs(own.sin_port) == port) packets += info.tcpi_data_segs_out;
  }
  return packets;
}

TEST(PeerGrpcTest, AMessageIsNotAnsweredByAWindowUpdate) {
  TestNode a(1), b(2);
  ConnectAll({&a, &b});
  constexpr size_t kCount = 2000;  // they fill the window several times
  for (size_t i = 1; i <= kCount; ++i) {
    a.transport->Send(kGroup, MessageTo(2, 1, AppendOf(i, 8000)));
    a.transport->Flush();
    ASSERT_TRUE(b.sink.WaitForMessages(i));
  }
  EXPECT_GT(PacketsSentFrom(b.endpoint.port), 0U);
  EXPECT_LT(PacketsSentFrom(b.endpoint.port), kCount / 2);
}

TEST(GrpcProtectorTest, PlaintextStaysInTheReadBufferOrIsInOnePiece) {
  std::string text;
  for (int i = 0; text.size() < 100'000; ++i) text += std::to_string(i);
  TlsRecordLayer sender({TestSecrets().receiving, TestSecrets().sending});
  const std::string sealed = SealInPieces(sender, text);
  for (const size_t buffer_bytes : {0, 1 << 20}) {
    for (const size_t cut : {1, 3, 8192, 40'000, 1 << 20}) {
      tsi::Protector* const protector = NewGrpcProtector(TestSecrets(), buffer_bytes);
      grpc_slice_buffer in, out;
      grpc_slice_buffer_init(&in);
      grpc_slice_buffer_init(&out);
      std::string wire = sealed;
      for (size_t at = 0; at < wire.size(); at += cut) {
        grpc_slice_buffer_add(
            &in, grpc_slice_new(&wire[at], std::min(cut, wire.size() - at), [](void*) {}));
        ASSERT_EQ(protector->functions->unprotect(protector, &in, &out, nullptr), tsi::Code::kOk);
      }
      std::string opened;
      for (const grpc_slice& slice : std::span(out.slices, out.count)) {
        const auto* const at = reinterpret_cast<const char*>(GRPC_SLICE_START_PTR(slice));
        ASSERT_TRUE(buffer_bytes > 0 ? out.count == 1 : at >= &wire.front() && at <= &wire.back());
        opened.append(at, GRPC_SLICE_LENGTH(slice));
      }
      EXPECT_TRUE(opened == text) << cut;
      grpc_slice_buffer_add(&in, grpc_slice_from_copied_buffer(sealed.data(), sealed.size()));
      EXPECT_EQ(protector->functions->unprotect(protector, &in, &out, nullptr),
                tsi::Code::kDataCorrupted);
      protector->functions->destroy(protector);
      grpc_slice_buffer_destroy(&in);
      grpc_slice_buffer_destroy(&out);
    }
  }
}

class PeerTlsTest : public ::testing::Test {
 protected:
  ~PeerTlsTest() override { std::filesystem::remove_all(folder_); }

  std::string pattern_ = ::testing::TempDir() + "jangada-tls-XXXXXX";
  const std::string folder_ = mkdtemp(pattern_.data());
  const std::unique_ptr<GrpcTls> tls_ = NodeTls(folder_);
};

TEST_F(PeerTlsTest, HandshakesHaveAThreadOfTheirOwnAndEndInOurProtector) {
  TakeHandshakeThreads();
  const uint64_t before = GrpcHandshakes::protected_connections();
  TestNode a(IdentityOf(1), tls_.get()), b(IdentityOf(2), tls_.get());
  ConnectAll({&a, &b});
  EXPECT_GE(GrpcHandshakes::protected_connections(), before + 4);
  EXPECT_EQ(TakeHandshakeThreads(), std::set<std::string>{"peer-handshake"});
}

TEST_F(PeerTlsTest, PayloadsOfEverySizeArriveWhole) {
  TestNode a(IdentityOf(1), tls_.get()), b(IdentityOf(2), tls_.get());
  ConnectAll({&a, &b});
  constexpr size_t kCount = 22;
  const auto append = [](size_t i) { return AppendOf(i + 1, (size_t{1} << i) + i); };
  for (size_t i = 0; i < kCount; ++i) a.transport->Send(kGroup, MessageTo(2, 1, append(i)));
  ASSERT_TRUE(b.sink.WaitForMessages(kCount));
  const auto messages = b.sink.seen().messages;
  for (size_t i = 0; i < kCount; ++i) {
    EXPECT_TRUE(std::get<raft::AppendRequest>(messages[i].second.body).entries == append(i).entries)
        << i;
  }
}

TEST_F(PeerTlsTest, NodesThatStopAmidTheirHandshakesKeepNobodyOut) {
  TestNode a(IdentityOf(1), tls_.get());
  for (uint64_t finished = 0; finished < 12; ++finished) {
    const uint64_t until = GrpcHandshakes::protected_connections() + finished % 6;
    TestNode leaving(IdentityOf(2), tls_.get());
    Introduce({&a, &leaving});
    const auto give_up = std::chrono::steady_clock::now() + kPatience;
    while (GrpcHandshakes::protected_connections() < until) {
      ASSERT_LT(std::chrono::steady_clock::now(), give_up);
      sched_yield();
    }
  }
  TestNode c(IdentityOf(3), tls_.get());
  ConnectAll({&a, &c});
  EXPECT_EQ(a.Ask(c.id, "m", "p").value().view(), "1:m:p");
}

}  // namespace
}  // namespace jangada::server
