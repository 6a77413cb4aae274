// KafkaListener: a listener on two shards at a node of a cluster in memory with one topic "t", and
// clients with real sockets over loopback.
#pragma once

#include <arpa/inet.h>
#include <gtest/gtest.h>
#include <netinet/in.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <chrono>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "base/shard.h"
#include "server/kafka/net/listener.h"
#include "tests/server/kafka/dispatch_fixture.h"

namespace jangada::server::kafka::testing {

using std::chrono::milliseconds;
using std::chrono::seconds;
using std::chrono::steady_clock;

/// A client's socket, blocking, each call bounded in time.
class Client {
 public:
  /// `from`: the last number of the client's address, 127.0.0.`from`.
  explicit Client(uint16_t port, uint32_t from = 1) : fd_(socket(AF_INET, SOCK_STREAM, 0)) {
    const timeval limit{.tv_sec = testing::kReplyPatience.count(), .tv_usec = 0};
    setsockopt(fd_, SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof limit);
    setsockopt(fd_, SOL_SOCKET, SO_SNDTIMEO, &limit, sizeof limit);
    sockaddr_in address{};
    address.sin_family = AF_INET;
    address.sin_addr.s_addr = htonl((uint32_t{127} << 24) + from);
    EXPECT_EQ(bind(fd_, reinterpret_cast<sockaddr*>(&address), sizeof address), 0);
    address.sin_port = htons(port);
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    EXPECT_EQ(connect(fd_, reinterpret_cast<sockaddr*>(&address), sizeof address), 0);
  }
  Client(const Client&) = delete;
  Client& operator=(const Client&) = delete;
  ~Client() { close(fd_); }

  bool Send(const std::string& bytes) {
    for (size_t sent = 0; sent < bytes.size();) {
      const ssize_t n = send(fd_, bytes.data() + sent, bytes.size() - sent, MSG_NOSIGNAL);
      if (n <= 0) return false;
      sent += static_cast<size_t>(n);
    }
    return true;
  }
  /// It sends no more, and reads on.
  void EndSending() const { shutdown(fd_, SHUT_WR); }
  /// A frame with its length; empty when the connection ended.
  std::string Receive() {
    std::string frame = ReceiveBytes(4);
    if (frame.size() < 4) return "";
    return frame + ReceiveBytes(static_cast<size_t>(LoadBig<int32_t>(frame.data())));
  }
  /// The peer closed, and sent nothing before it did.
  bool Ended() {
    char byte = 0;
    const ssize_t n = recv(fd_, &byte, 1, 0);
    return n == 0 || (n < 0 && errno == ECONNRESET);
  }
  /// Nothing comes, and nothing ends, for a moment.
  bool IsQuiet(milliseconds moment) {
    pollfd readable{.fd = fd_, .events = POLLIN, .revents = 0};
    return poll(&readable, 1, static_cast<int>(moment.count())) == 0;
  }
  /// From now on it hears nothing and answers nothing, as a machine without power.
  void Vanish() const {
    const int ttl = 255;  // more than any packet has, so the kernel drops them all
    EXPECT_EQ(setsockopt(fd_, IPPROTO_IP, IP_MINTTL, &ttl, sizeof ttl), 0);
  }
  void LimitReceiveBuffer(int bytes) {
    setsockopt(fd_, SOL_SOCKET, SO_RCVBUF, &bytes, sizeof bytes);
  }
  /// Takes `bytes_per_second` of what comes, a little at a time, for `time` or until the peer ends
  /// it.
  void TakeSlowly(size_t bytes_per_second, milliseconds time) {
    constexpr milliseconds kPause{10};
    const auto deadline = steady_clock::now() + time;
    std::string bytes(bytes_per_second / (seconds(1) / kPause), '\0');
    while (steady_clock::now() < deadline) {
      if (recv(fd_, bytes.data(), bytes.size(), 0) <= 0) return;
      std::this_thread::sleep_for(kPause);
    }
  }

 private:
  std::string ReceiveBytes(size_t count) {
    std::string bytes(count, '\0');
    size_t got = 0;
    while (got < count) {
      const ssize_t n = recv(fd_, bytes.data() + got, count - got, 0);
      if (n <= 0) return "";
      got += static_cast<size_t>(n);
    }
    return bytes;
  }
  const int fd_;
};

class KafkaListener : public DispatchFixture {
 protected:
  explicit KafkaListener(const KafkaOptions& options = {}) : DispatchFixture(options) {
    cluster_.CreateTopic("t", 1, NodeId(1));
    for (auto& shard : shards_) shard = std::make_unique<Shard>("test-shard");
    for (auto& shard : shards_) shard->Start();
  }
  ~KafkaListener() override {
    listener_.reset();
    for (auto& shard : shards_) shard->Stop();
    EndCluster();
  }

  void Start(const ListenerOptions& options = {}) {
    std::vector<Shard*> shards;
    for (auto& shard : shards_) shards.push_back(shard.get());
    listener_ = std::make_unique<Listener>(dispatcher_, options, shards);
    const Status listening = listener_->Listen({"127.0.0.1", 0});
    ASSERT_TRUE(listening.ok()) << listening.error();
    listener_->Start();
  }
  uint16_t port() { return listener_->port(); }
  bool AwaitConnections(int64_t count) {
    const auto deadline = steady_clock::now() + testing::kReplyPatience;
    while (listener_->connections() != count && steady_clock::now() < deadline) {
      std::this_thread::sleep_for(milliseconds(2));
    }
    return listener_->connections() == count;
  }
  static std::string Versions(int32_t correlation_id) {
    return EncodeRequest(ApiVersionsRequest{}, 0, correlation_id);
  }
  /// A client whose turn has come: it was answered.
  void Greet(Client& client) {
    ASSERT_TRUE(client.Send(Versions(1)));
    ASSERT_EQ(CorrelationIdOf(client.Receive()), 1);
  }

  /// This node tells its clients of so many topics with 1000 partitions each.
  void ShowLargeTopics(int count) {
    auto metadata = std::make_shared<ClusterMetadata>(*cluster_.metadata());
    for (int i = 0; i < count; ++i) {
      auto topic = std::make_shared<TopicInfo>(*metadata->FindTopic("t"));
      topic->name = "large-" + std::to_string(i);
      topic->partitions.resize(1000, topic->partitions.front());
      metadata->topics[topic->name] = topic;
    }
    broker_.SetMetadata(metadata);
    broker_.ForgetLeaders();  // nobody leads these, and to look for each takes its time
  }

  /// Requests of that kind that were answered, though their replies may not have left.
  uint64_t Answered(const std::string& request) {
    for (const KafkaRequestStats& each : dispatcher_.shared().meter.Stats().requests) {
      if (each.request == request) return each.latency.count();
    }
    return 0;
  }

  /// The answer has 27 MB, of which few fit between the two.
  void AskForMuch(Client& client, int receive_buffer = 4096) {
    for (int i = 0; i < 30; ++i) Produce(ProduceOf("t", BatchOf({std::string(900'000, 'v')})));
    client.LimitReceiveBuffer(receive_buffer);
    FetchRequest fetch{.max_bytes = 50 << 20};
    fetch.topics = {{.name = "t", .partitions = {{.index = 0, .max_bytes = 50 << 20}}}};
    ASSERT_TRUE(client.Send(EncodeRequest(fetch, 11)));
    ASSERT_FALSE(client.IsQuiet(seconds(120))) << "once its reply begins, the fetch has its room";
  }

  /// Another fetch from the clients' address finds no room.
  void LackRoomForRecords() {
    const AnswerBudget& budget = dispatcher_.shared().fetch_bytes;
    AnswerBudget::Share rest = budget.ShareOf("127.0.0.1");
    rest.GrowTo(kMaxKafkaFetchBytesInFlight);
    EXPECT_FALSE(budget.ShareOf("127.0.0.1").TryResize(1));
  }

  std::unique_ptr<Shard> shards_[2];
  std::unique_ptr<Listener> listener_;
};

}  // namespace jangada::server::kafka::testing
