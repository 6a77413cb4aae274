// Frames on stripes: their order, what they save, and peers that lack or misuse them.
#include "server/peer/stripes.h"

#include <grpcpp/grpcpp.h>
#include <gtest/gtest.h>
#include <linux/tcp.h>
#include <netinet/in.h>
#include <sys/socket.h>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <thread>
#include <variant>
#include <vector>

#include "jangada/v1/peer.grpc.pb.h"
#include "server/peer/wire.h"
#include "tests/server/peer/recording_sink.h"
#include "tests/server/peer/test_messages.h"
#include "tests/server/peer/test_node.h"

namespace jangada::server {
namespace {

constexpr GroupId kGroup{7};

void SendAppend(TestNode& from, int to, raft::Index index, size_t bytes, GroupId group = kGroup) {
  from.transport->Send(group, MessageTo(to, 1, AppendOf(index, bytes)));
  from.transport->Flush();
}

/// The appends of each group are numbered from 1.
void ExpectInOrder(const RecordingSink& sink) {
  std::map<GroupId, raft::Index> last;
  for (const auto& [group, message] : sink.seen().messages) {
    ASSERT_EQ(std::get<raft::AppendRequest>(message.body).entries.at(0).index, ++last[group]);
  }
}

/// TCP segments with data that this process has sent from `port`.
uint32_t PacketsFrom(uint16_t port) {
  uint32_t packets = 0;
  for (int fd = 0; fd < 1024; ++fd) {
    sockaddr_in6 address{};  // the port lies at the same place for IPv4
    tcp_info info{};
    socklen_t address_size = sizeof address;
    socklen_t info_size = sizeof info;
    if (getsockname(fd, reinterpret_cast<sockaddr*>(&address), &address_size) == 0 &&
        ntohs(address.sin6_port) == port &&
        getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &info_size) == 0) {
      packets += info.tcpi_data_segs_out;
    }
  }
  return packets;
}

/// Node 1 by hand: a connection of its own to node 2, on which it has said hello.
class Dialer {
 public:
  explicit Dialer(const Endpoint& endpoint) {
    grpc::ChannelArguments arguments;
    arguments.SetInt(GRPC_ARG_USE_LOCAL_SUBCHANNEL_POOL, 1);
    stub_ = v1::Peer::NewStub(grpc::CreateCustomChannel(
        endpoint.ToString(), grpc::InsecureChannelCredentials(), arguments));
    context_.set_deadline(std::chrono::system_clock::now() + kPatience);
    call_ = stub_->Connect(&context_);
    v1::PeerFrame frame;
    wire::EncodeIdentity(IdentityOf(1), frame.mutable_hello()->mutable_from());
    frame.mutable_hello()->set_to(2);
    frame.mutable_hello()->set_lane(v1::PEER_LANE_BULK);
    EXPECT_TRUE(call_->Write(frame));
    EXPECT_TRUE(call_->Read(&reply_));
  }

  struct Stripe {
    grpc::ClientContext context;
    v1::PeerStripeEnd end;
    std::unique_ptr<grpc::ClientWriter<v1::PeerFrame>> call;

    void Write(raft::Index index, size_t bytes = 10) const {
      v1::PeerFrame frame;
      wire::EncodeFrame({{kGroup, MessageTo(2, 1, AppendOf(index, bytes))}}, &frame);
      call->Write(frame);
    }
    grpc::StatusCode AwaitEnd() const { return call->Finish().error_code(); }
  };

  std::string stream() const { return std::to_string(reply_.stream()); }
  std::unique_ptr<Stripe> Open(size_t number) { return Open(stream(), std::to_string(number)); }
  std::unique_ptr<Stripe> Open(const std::string& stream, const std::string& number) {
    auto stripe = std::make_unique<Stripe>();
    stripe->context.set_deadline(std::chrono::system_clock::now() + kPatience);
    if (!stream.empty()) stripe->context.AddMetadata(kStreamMetadata, stream);
    if (!number.empty()) stripe->context.AddMetadata(kStripeMetadata, number);
    stripe->call = stub_->Stripe(&stripe->context, &stripe->end);
    return stripe;
  }
  void Leave() { context_.TryCancel(); }
  grpc::StatusCode AwaitEnd() { return call_->Finish().error_code(); }

 private:
  std::unique_ptr<v1::Peer::Stub> stub_;
  grpc::ClientContext context_;
  std::unique_ptr<grpc::ClientReaderWriter<v1::PeerFrame, v1::PeerHelloReply>> call_;
  v1::PeerHelloReply reply_;
};

/// Node 2 by hand. It takes the frames that come on the call of the hello, and no others.
class Listener final : public v1::Peer::Service {
 public:
  enum class Stripes : uint8_t { kUnknown, kRefused, kNeverRead };

  explicit Listener(Stripes stripes) : stripes_(stripes) {
    grpc::ServerBuilder builder;
    builder.AddListeningPort("127.0.0.1:0", grpc::InsecureServerCredentials(), &port_);
    builder.RegisterService(this);
    server_ = builder.BuildAndStart();
  }
  ~Listener() override { server_->Shutdown(std::chrono::system_clock::now()); }
  Listener(const Listener&) = delete;
  Listener& operator=(const Listener&) = delete;

  Endpoint endpoint() const { return {"127.0.0.1", static_cast<uint16_t>(port_)}; }
  RecordingSink& sink() { return sink_; }

  grpc::Status Connect(grpc::ServerContext* /*context*/,
                       grpc::ServerReaderWriter<v1::PeerHelloReply, v1::PeerFrame>* call) override {
    v1::PeerHelloReply reply;
    wire::EncodeIdentity(IdentityOf(2), reply.mutable_identity());
    if (stripes_ != Stripes::kUnknown) reply.set_stream(1);
    call->Write(reply);
    for (v1::PeerFrame frame; call->Read(&frame);) {
      sink_.OnPeerMessages(wire::DecodeFrame(NodeId(1), NodeId(2), &frame).messages);
    }
    return grpc::Status::OK;
  }

  grpc::Status Stripe(grpc::ServerContext* context, grpc::ServerReader<v1::PeerFrame>* /*call*/,
                      v1::PeerStripeEnd* /*end*/) override {
    while (stripes_ == Stripes::kNeverRead && !context->IsCancelled()) {
      std::this_thread::sleep_for(std::chrono::milliseconds(10));
    }
    return {grpc::StatusCode::UNIMPLEMENTED, ""};
  }

 private:
  const Stripes stripes_;
  RecordingSink sink_;
  int port_ = 0;
  std::unique_ptr<grpc::Server> server_;
};

TEST(StripesTest, FewPacketsComeBackForLoneFrames) {
  TestNode a(1);
  TestNode b(2);
  ConnectAll({&a, &b});
  constexpr size_t kFrames = 400;
  const uint32_t before = PacketsFrom(b.endpoint.port);
  for (size_t i = 1; i <= kFrames; ++i) {
    SendAppend(a, 2, i, 100);
    ASSERT_TRUE(b.sink.WaitForMessages(i));
  }
  const uint32_t packets = PacketsFrom(b.endpoint.port) - before;
  EXPECT_GT(packets, 0U);
  EXPECT_LT(packets, kFrames / 3) << "one call has a window update for each frame";
}

TEST(StripesTest, SmallAndLargeFramesOfManyThreadsKeepTheirOrder) {
  TestNode a(1);
  TestNode b(2);
  TestNode c(3);
  ConnectAll({&a, &b, &c});
  constexpr size_t kThreads = 4;
  constexpr raft::Index kAppends = 300;
  std::vector<std::jthread> threads;
  threads.reserve(kThreads);
  for (size_t thread = 1; thread <= kThreads; ++thread) {
    threads.emplace_back([&a, thread] {
      for (raft::Index i = 1; i <= kAppends; ++i) {
        const size_t around_the_border = kSmallFrameBytes - i % 100;
        const size_t bytes = i % 50 == 0 ? 1 << 20 : i % 3 == 0 ? around_the_border : 100;
        for (const int to : {2, 3}) SendAppend(a, to, i, bytes, GroupId(thread));
      }
    });
  }
  for (TestNode* node : {&b, &c}) {
    ASSERT_TRUE(node->sink.WaitForMessages(kThreads * kAppends));
    ExpectInOrder(node->sink);
  }
}

TEST(StripesTest, AFrameWaitsForTheOneBeforeItAndALargeOneKeepsTheTurn) {
  TestNode b(2);
  Dialer dialer(b.endpoint);
  const auto second = dialer.Open(1);
  second->Write(3);
  const auto first = dialer.Open(0);
  first->Write(1, kSmallFrameBytes);
  ASSERT_TRUE(b.sink.WaitForMessages(1));
  first->Write(2);
  ASSERT_TRUE(b.sink.WaitForMessages(3));
  ExpectInOrder(b.sink);
}

TEST(StripesTest, OnlyAFreeStripeOfAStreamIsTakenAlsoFromAnotherConnection) {
  TestNode b(2);
  Dialer dialer(b.endpoint);
  Dialer other(b.endpoint);
  const auto first = dialer.Open(0);
  first->Write(1);
  ASSERT_TRUE(b.sink.WaitForMessages(1));
  std::vector<std::unique_ptr<Dialer::Stripe>> wrong;
  for (const char* number : {"0", "8", "-1", "1x", "", "99999999999999999999999"}) {
    wrong.push_back(dialer.Open(dialer.stream(), number));
  }
  for (const char* stream : {"0", "1", "2", "", "one"}) wrong.push_back(dialer.Open(stream, "1"));
  for (const auto& stripe : wrong) {
    stripe->Write(99);
    EXPECT_EQ(stripe->AwaitEnd(), grpc::StatusCode::PERMISSION_DENIED);
  }
  const auto second = other.Open(dialer.stream(), "1");  // as a proxy may send it
  second->Write(2);
  ASSERT_TRUE(b.sink.WaitForMessages(2));
  ExpectInOrder(b.sink);
}

TEST(StripesTest, AllCallsOfAStreamEndTogether) {
  TestNode b(2);
  for (const bool hello_ends_first : {false, true}) {
    b.sink.Forget();
    Dialer dialer(b.endpoint);
    const auto first = dialer.Open(0);
    const auto second = dialer.Open(1);
    first->Write(1);
    second->Write(2, kSmallFrameBytes);
    ASSERT_TRUE(b.sink.WaitForMessages(2));
    hello_ends_first ? dialer.Leave() : second->context.TryCancel();
    EXPECT_EQ(first->AwaitEnd(), grpc::StatusCode::CANCELLED);
    EXPECT_NE(dialer.AwaitEnd(), grpc::StatusCode::DEADLINE_EXCEEDED);
    EXPECT_EQ(dialer.Open(2)->AwaitEnd(), grpc::StatusCode::PERMISSION_DENIED);
  }
}

TEST(StripesTest, APeerWithoutStripesGetsItsFramesBehindTheHello) {
  Listener older(Listener::Stripes::kUnknown);
  TestNode a(1);
  a.transport->SetPeers({{NodeId(2), {older.endpoint()}}});
  ASSERT_TRUE(a.sink.WaitForConnected(NodeId(2)));
  for (raft::Index i = 1; i <= 3 * kStripes; ++i) SendAppend(a, 2, i, 100);
  ASSERT_TRUE(older.sink().WaitForMessages(3 * kStripes));
  ExpectInOrder(older.sink());
}

TEST(StripesTest, ARefusedStripeEndsTheStreamAndTheSinkIsTold) {
  const Listener refusing(Listener::Stripes::kRefused);
  TestNode a(1);
  a.transport->SetPeers({{NodeId(2), {refusing.endpoint()}}});
  ASSERT_TRUE(a.sink.WaitForConnected(NodeId(2)));
  const auto is_told = [](const RecordingSink::Seen& seen) { return !seen.unreachable.empty(); };
  for (raft::Index i = 1; !a.sink.WaitFor(is_told, std::chrono::milliseconds(10)); ++i) {
    ASSERT_LT(i, 2'000U);
    SendAppend(a, 2, i, 100);
  }
}

TEST(StripesTest, APeerThatDoesNotReadHoldsUpNeitherOthersNorTheEnd) {
  const Listener deaf(Listener::Stripes::kNeverRead);
  TestNode a(1);
  TestNode c(3);
  a.transport->SetPeers({{NodeId(2), {deaf.endpoint()}}, {NodeId(3), {c.endpoint}}});
  ASSERT_TRUE(a.sink.WaitForConnected(NodeId(2)) && a.sink.WaitForConnected(NodeId(3)));
  constexpr raft::Index kAppends = 48;
  for (raft::Index i = 1; i <= kAppends; ++i) {
    for (const int to : {2, 3}) SendAppend(a, to, i, 1 << 20);
  }
  ASSERT_TRUE(c.sink.WaitForMessages(kAppends));
  ExpectInOrder(c.sink);
  EXPECT_TRUE(a.transport->IsCongested(NodeId(2))) << "gRPC is given no more than its window";
  a.transport->Shutdown();
}

}  // namespace
}  // namespace jangada::server
