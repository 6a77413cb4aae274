// The listener with real sockets when many clients come at once, and the workers are behind.
#include <atomic>
#include <future>
#include <list>

#include "base/troubles.h"
#include "server/net/tls_context.h"
#include "server/security/security.h"
#include "server/security/worker_pool.h"
#include "tests/server/kafka/net/listener_fixture.h"
#include "tests/server/net/test_tls.h"

namespace jangada::server::kafka {
namespace {

/// Keeps a worker busy until it is opened or destroyed.
class WorkerBlock {
 public:
  Callback<> Task() const {
    return [opened = opened_] { opened.wait(); };
  }
  void Open() { open_.set_value(); }

 private:
  std::promise<void> open_;
  std::shared_future<void> opened_ = open_.get_future().share();
};

/// What the listener's options point to, and so must be constructed first.
struct CrowdParts {
  std::atomic<int64_t> skipped_us = 0;
  std::unique_ptr<TlsContext> tls = MakeServerTls();
  std::unique_ptr<security::Security> logins = security::Security::Open({}).value();
  Workers workers{2};
};

class KafkaLoginCrowd : protected CrowdParts, public testing::KafkaListener {
 protected:
  KafkaLoginCrowd()
      : KafkaListener({.now_us = [&skipped = skipped_us] { return SteadyNowUs() + skipped; },
                       .security = logins.get()}) {}
};

TEST_F(KafkaLoginCrowd, HandshakesThatWaitForTheNodeAreNeitherEvictedNorLate) {
  const ListenerOptions options{.tls = tls.get(), .max_handshakes = 2};
  listener_ = std::make_unique<Listener>(dispatcher_, options,
                                         std::vector{shards_[0].get(), shards_[1].get()});
  ASSERT_TRUE(
      listener_->Listen({"127.0.0.1", 0}, {.tls = TlsMode::kRequired, .login = Login::kSasl}).ok());
  listener_->Start();
  WorkerBlock block;
  ASSERT_TRUE(logins->workers().TrySubmit(block.Task()));
  const uint64_t troubles_before = troubles::Counts()["connections_refused"];
  std::list<testing::Client> crowd;
  for (int i = 0; i < 4; ++i) ASSERT_TRUE(crowd.emplace_back(port()).Send(ClientHello()));

  std::list<testing::Client> silent;  // one for each shard, whose end shows that it has swept
  for (int i = 0; i < 2; ++i) silent.emplace_back(port());
  for (testing::Client& client : silent) {
    ASSERT_TRUE(testing::Eventually([&] {
      skipped_us += options.login_timeout_us;
      return !client.IsQuiet(std::chrono::milliseconds(10));
    }));
  }
  EXPECT_GT(troubles::Counts()["connections_refused"], troubles_before);

  // Those that have a slot stall after the node's answer, and so give way to the others.
  block.Open();
  for (testing::Client& client : crowd) EXPECT_FALSE(client.Ended());
}

class KafkaMetadataCrowd : protected CrowdParts, public testing::KafkaListener {
 protected:
  KafkaMetadataCrowd() : KafkaListener({.workers = &workers}) {}
  ~KafkaMetadataCrowd() override { workers.Stop(); }
};

TEST_F(KafkaMetadataCrowd, LongRepliesAreBuiltOnlyAsFarAsTheyHaveRoom) {
  constexpr size_t kAddressMiB = 4;
  Start({.max_request_bytes_in_flight = kKafkaAddressShare * kAddressMiB << 20});
  auto large = std::make_shared<ClusterMetadata>(*cluster_.metadata());
  large->partitions.live = 50'000;  // so the workers serve Metadata
  broker_.SetMetadata(large);
  const CallerKey caller = CallerKeyOf("127.0.0.1");
  WorkerBlock block;
  workers.Submit(caller, block.Task());
  std::list<testing::Client> crowd;
  for (int i = 0; i < 40; ++i) {
    // One read brings both, so the second has been handed on or queued when the first is answered.
    const std::string metadata = testing::EncodeRequest(MetadataRequest{}, 9, 2);
    ASSERT_TRUE(crowd.emplace_back(port()).Send(Versions(1) + metadata));
    ASSERT_EQ(testing::CorrelationIdOf(crowd.back().Receive()), 1);
  }

  std::promise<uint64_t> built_at_once;
  workers.Submit(caller, [&] { built_at_once.set_value(Answered("Metadata")); });
  block.Open();
  EXPECT_LE(built_at_once.get_future().get(), kAddressMiB);
  for (testing::Client& client : crowd) EXPECT_EQ(testing::CorrelationIdOf(client.Receive()), 2);
}

TEST_F(KafkaMetadataCrowd, RequestsThatWaitForSomethingElseDoNotKeepTheRoomForReplies) {
  Start({.max_request_bytes_in_flight = 10'000});
  broker_.ForgetLeaders();  // so that creating a topic waits
  testing::Client creator(port());
  const std::vector<MetadataRequest::Topic> topics = {{.name = "new"}};
  ASSERT_TRUE(creator.Send(testing::EncodeRequest(
      MetadataRequest{.topics = topics, .allow_auto_topic_creation = true}, 9)));
  ASSERT_TRUE(testing::Eventually([&] { return broker_.held() == 1; }));
  testing::Client other(port());
  ASSERT_TRUE(other.Send(testing::EncodeRequest(MetadataRequest{}, 9, 2)));
  EXPECT_EQ(testing::CorrelationIdOf(other.Receive()), 2);
  broker_.ReleaseAnswers();
  EXPECT_FALSE(creator.Receive().empty());
}

}  // namespace
}  // namespace jangada::server::kafka
