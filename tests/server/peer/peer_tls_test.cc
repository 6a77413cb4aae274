// Transports that talk to each other through gRPC's TLS.
#include <gtest/gtest.h>
#include <openssl/ssl.h>

#include <atomic>
#include <filesystem>
#include <set>

#include "client/cli/cert/folder.h"
#include "server/net/grpc_tls.h"
#include "tests/server/peer/test_messages.h"
#include "tests/server/peer/test_node.h"

namespace jangada::server {
namespace {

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

/// Watches the connections of every TLS context that is made after the first call of Get.
class HandshakeWatch {
 public:
  static HandshakeWatch& Get() {
    static HandshakeWatch watch;
    return watch;
  }

  /// The threads on which a server has signed a handshake since the last call.
  std::set<std::string> TakeSigningThreads() {
    const std::lock_guard lock(mutex_);
    return std::exchange(signing_threads_, {});
  }
  /// Finished messages that either side has received so far.
  uint64_t finished() const { return finished_; }

 private:
  HandshakeWatch() {
    constexpr auto kOnNew = [](void* context, void*, CRYPTO_EX_DATA*, int, long, void*) {
      SSL_CTX_set_msg_callback(static_cast<SSL_CTX*>(context), OnMessage);
    };
    SSL_CTX_get_ex_new_index(0, nullptr, kOnNew, nullptr, nullptr);
  }

  static void OnMessage(int sent, int, int type, const void* message, size_t, SSL* ssl, void*) {
    if (type != SSL3_RT_HANDSHAKE) return;
    const char kind = *static_cast<const char*>(message);
    if (sent == 0 && kind == SSL3_MT_FINISHED) ++Get().finished_;
    if (sent == 0 || kind != SSL3_MT_CERTIFICATE_VERIFY || SSL_is_server(ssl) == 0) return;
    char name[16];
    pthread_getname_np(pthread_self(), name, sizeof name);
    const std::lock_guard lock(Get().mutex_);
    Get().signing_threads_.insert(name);
  }

  std::mutex mutex_;
  std::set<std::string> signing_threads_;
  std::atomic<uint64_t> finished_ = 0;
};

class PeerTlsTest : public ::testing::Test {
 protected:
  ~PeerTlsTest() override { std::filesystem::remove_all(folder_); }

  HandshakeWatch& watch_ = HandshakeWatch::Get();
  std::string pattern_ = ::testing::TempDir() + "jangada-tls-XXXXXX";
  const std::string folder_ = mkdtemp(pattern_.data());
  const std::unique_ptr<GrpcTls> tls_ = NodeTls(folder_);
};

TEST_F(PeerTlsTest, AServerSignsItsHandshakesOnTheAcceptorsThread) {
  if (!grpc::Version().starts_with("1.51.")) GTEST_SKIP() << "needs gRPC 1.51";
  watch_.TakeSigningThreads();
  TestNode a(IdentityOf(1), tls_.get()), b(IdentityOf(2), tls_.get());
  ConnectAll({&a, &b});
  EXPECT_EQ(watch_.TakeSigningThreads(), std::set<std::string>{"peer-door"});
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
    const uint64_t until = watch_.finished() + finished % 6;
    TestNode leaving(IdentityOf(2), tls_.get());
    Introduce({&a, &leaving});
    const auto give_up = std::chrono::steady_clock::now() + kPatience;
    while (watch_.finished() < until) {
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
