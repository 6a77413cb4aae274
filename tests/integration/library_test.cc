// The C++ library loses nothing in silence: not in the child of a fork, at a producer's end, or
// with records that expand a thousandfold.
#include <sys/wait.h>
#include <unistd.h>

#include <functional>

#include "tests/integration/library_fixture.h"

namespace jangada::integration {
namespace {

using client::Client;
using client::Start;
using ::testing::ElementsAre;
using ::testing::HasSubstr;

#ifdef __SANITIZE_ADDRESS__
constexpr bool kMayFork = false;
#else
constexpr bool kMayFork = true;
#endif
constexpr const char* kWhyNoFork =
    "needs programs without a sanitizer: a child waits for ever for a lock of its allocator that "
    "another thread held at the fork";

/// Whether `check` ends in time in a child of this process, and returns true.
bool HoldsInChild(const std::function<bool()>& check) {
  const pid_t child = fork();
  if (child == 0) {
    alarm(kPatience.count());
    _exit(check() ? 0 : 1);
  }
  int status = -1;
  return waitpid(child, &status, 0) == child && status == 0;
}

bool IsRefused(const auto& result) {
  return !result.ok() && result.error().code == ErrorCode::kFailedPrecondition &&
         result.error().message.find("fork") != std::string::npos;
}

TEST_F(LibraryTest, InTheChildOfAForkAllFailsAtOnceAndTheParentGoesOn) {
  if (!kMayFork) GTEST_SKIP() << kWhyNoFork;
  auto producer = std::make_unique<client::Producer>(*client_, client::ProducerOptions());
  ASSERT_TRUE(producer->Send(name_, {.value = "before"}, 0).get().ok());
  auto reader = std::make_unique<client::Consumer>(*client_, client::ConsumerOptions());
  auto member = Join({.auto_commit = false});
  Read(*member, 1);
  auto transaction =
      *client::TransactionalProducer::Make(*client_, {.transactional_id = name_}, kCallMs);
  transaction->Send(name_, {.value = "open"}, nullptr, 0);
  EXPECT_TRUE(HoldsInChild([&] {
    reader->AssignTopic(name_, Start::Earliest());
    const bool refuses =
        IsRefused(producer->Send(name_, {.value = "child"}).get()) && !producer->Close(INT64_MAX) &&
        IsRefused(client::Producer(*client_, {}).Send(name_, {}).get()) &&
        IsRefused(reader->Poll(INT64_MAX)) && IsRefused(member->Poll(INT64_MAX)) &&
        IsRefused(transaction->Commit(INT64_MAX)) && IsRefused(client_->ListTopics(INT64_MAX)) &&
        IsRefused(client_->GetLogLevel(1, INT64_MAX)) && IsRefused(Client::Make({}));
    transaction.reset();
    member.reset();
    reader.reset();
    producer.reset();
    client_.reset();
    return refuses;
  }));
  EXPECT_TRUE(member->CommitTransaction(*transaction, kCallMs).ok());
  EXPECT_THAT(Read(*member, 1), ElementsAre("open"));
}

/// In a process that has not used gRPC yet.
bool ChildrenMakeClientsOfTheirOwn(const std::string& unused_address) {
  const auto is_answered = [&] {
    const auto client = Client::Make({.bootstrap = {unused_address}});
    return client.ok() && !(*client)->IsServing(unused_address, kCallMs).ok();
  };
  const auto unused = Client::Make({.bootstrap = {unused_address}});
  // gRPC may still be at work after the last client has gone.
  return HoldsInChild(is_answered) && is_answered() &&
         HoldsInChild([&] { return IsRefused(Client::Make({})) || is_answered(); });
}

TEST(Fork, BeforeTheFirstCallLetsEachProcessMakeItsClient) {
  if (!kMayFork) GTEST_SKIP() << kWhyNoFork;
  GTEST_FLAG_SET(death_test_style, "threadsafe");  // which starts this program again
  const std::string address = "127.0.0.1:" + std::to_string(FreePorts(1).front());
  EXPECT_EXIT(_exit(ChildrenMakeClientsOfTheirOwn(address) ? 0 : 1), ::testing::ExitedWithCode(0),
              "");
}

TEST_F(LibraryTest, RecordsWithoutACallbackThatAProducerGivesUpAreReported) {
  {
    client::Producer producer(*client_, {.linger_ms = 60'000});
    producer.Send(name_, {.value = "flushed"}, nullptr);
    EXPECT_TRUE(producer.Close(kCallMs));
  }
  EXPECT_EQ(warnings(), "");
  cluster_->Pause(1);
  client::Producer producer(*client_, {});
  producer.Send(name_, {.value = "dropped"}, nullptr);
  EXPECT_FALSE(producer.Close(0));
  cluster_->Resume(1);
  EXPECT_THAT(warnings(), HasSubstr("closed before 1 of its records were acknowledged"));
}

TEST_F(LibraryTest, RecordsThatExpandFarAreReadAndOnePollHoldsFewOfThem) {
  constexpr size_t kLargestBytes = 65 << 20;  // more than a topic takes by default
  constexpr size_t kLargeBytes = 17 << 20;
  ASSERT_TRUE(
      client_->AlterTopicConfigs(name_, {.set = {{"max.message.bytes", "8388608"}}}, kCallMs).ok());
  client::Producer producer(*client_, {.compression = Compression::kZstd,
                                       .max_request_bytes = 2 * kLargestBytes,
                                       .try_timeout_ms = kCallMs});
  const auto write = [&](size_t bytes) {
    return producer.Send(name_, {.value = std::string(bytes, 'x')}, 0).get().ok();
  };
  ASSERT_TRUE(write(kLargeBytes) && write(kLargeBytes));
  ASSERT_TRUE(Eventually([&] { return write(kLargestBytes); })) << "once the setting holds";
  ASSERT_TRUE(write(1));
  client::Consumer reader(*client_, {});
  reader.Assign({name_, 0}, 0);
  const auto sizes = [&] {
    std::vector<size_t> found;
    for (const std::string& value : Read(reader, 1)) found.push_back(value.size());
    return found;
  };
  EXPECT_THAT(sizes(), ElementsAre(kLargeBytes, kLargeBytes));
  EXPECT_EQ(reader.Position({name_, 0}), 2);
  EXPECT_THAT(sizes(), ElementsAre(kLargestBytes));
  EXPECT_THAT(sizes(), ElementsAre(1));
}

}  // namespace
}  // namespace jangada::integration
