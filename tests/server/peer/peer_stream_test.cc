// The frames of a stream: their order, and peers that are older or do not read.
#include <grpcpp/grpcpp.h>
#include <gtest/gtest.h>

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

/// Node 2 by hand. Like a node of 756f17e, it offers further calls for the frames, in field 3 of
/// its reply, and also takes those that follow the hello.
class OlderListener final : public v1::Peer::Service {
 public:
  enum class Frames : uint8_t { kRead, kNeverRead };

  explicit OlderListener(Frames frames) : frames_(frames) {
    grpc::ServerBuilder builder;
    builder.AddListeningPort("127.0.0.1:0", grpc::InsecureServerCredentials(), &port_);
    builder.RegisterService(this);
    server_ = builder.BuildAndStart();
  }
  ~OlderListener() override { server_->Shutdown(std::chrono::system_clock::now()); }
  OlderListener(const OlderListener&) = delete;
  OlderListener& operator=(const OlderListener&) = delete;

  Endpoint endpoint() const { return {"127.0.0.1", static_cast<uint16_t>(port_)}; }
  RecordingSink& sink() { return sink_; }

  grpc::Status Connect(grpc::ServerContext* context,
                       grpc::ServerReaderWriter<v1::PeerHelloReply, v1::PeerFrame>* call) override {
    v1::PeerHelloReply reply;
    wire::EncodeIdentity(IdentityOf(2), reply.mutable_identity());
    EXPECT_TRUE(reply.MergeFromString("\x18\x01"));  // field 3 is 1
    call->Write(reply);
    while (frames_ == Frames::kNeverRead && !context->IsCancelled()) {
      std::this_thread::sleep_for(std::chrono::milliseconds(10));
    }
    for (v1::PeerFrame frame; call->Read(&frame);) {
      sink_.OnPeerMessages(wire::DecodeFrame(NodeId(1), NodeId(2), &frame).messages);
    }
    return grpc::Status::OK;
  }

 private:
  const Frames frames_;
  RecordingSink sink_;
  int port_ = 0;
  std::unique_ptr<grpc::Server> server_;
};

TEST(PeerStreamTest, SmallAndLargeFramesOfManyThreadsKeepTheirOrder) {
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
        const size_t bytes = i % 50 == 0 ? 1 << 20 : i % 3 == 0 ? 64 << 10 : 100;
        for (const int to : {2, 3}) SendAppend(a, to, i, bytes, GroupId(thread));
      }
    });
  }
  for (TestNode* node : {&b, &c}) {
    ASSERT_TRUE(node->sink.WaitForMessages(kThreads * kAppends));
    ExpectInOrder(node->sink);
  }
}

// A node of 756f17e that finds field 3 in the reply sends its frames on calls that nobody serves.
TEST(PeerStreamTest, AnOlderDialerIsOfferedNoFurtherCallsAndItsFramesArrive) {
  TestNode b(2);
  const auto stub = v1::Peer::NewStub(
      grpc::CreateChannel(b.endpoint.ToString(), grpc::InsecureChannelCredentials()));
  grpc::ClientContext context;
  context.set_deadline(std::chrono::system_clock::now() + kPatience);
  const auto call = stub->Connect(&context);
  v1::PeerFrame first;
  wire::EncodeIdentity(IdentityOf(1), first.mutable_hello()->mutable_from());
  first.mutable_hello()->set_to(2);
  first.mutable_hello()->set_lane(v1::PEER_LANE_BULK);
  ASSERT_TRUE(call->Write(first));
  v1::PeerHelloReply reply;
  ASSERT_TRUE(call->Read(&reply));
  reply.clear_identity();
  EXPECT_EQ(reply.ByteSizeLong(), 0U) << reply.DebugString();

  v1::PeerFrame frame;
  wire::EncodeFrame({{kGroup, MessageTo(2, 1, AppendOf(1, 100))}}, &frame);
  ASSERT_TRUE(call->Write(frame));
  EXPECT_TRUE(b.sink.WaitForMessages(1));
}

TEST(PeerStreamTest, AnOlderListenerGetsItsFramesBehindTheHello) {
  OlderListener older(OlderListener::Frames::kRead);
  TestNode a(1);
  a.transport->SetPeers({{NodeId(2), {older.endpoint()}}});
  ASSERT_TRUE(a.sink.WaitForConnected(NodeId(2)));
  constexpr raft::Index kAppends = 24;
  for (raft::Index i = 1; i <= kAppends; ++i) SendAppend(a, 2, i, 100);
  ASSERT_TRUE(older.sink().WaitForMessages(kAppends));
  ExpectInOrder(older.sink());
}

TEST(PeerStreamTest, APeerThatDoesNotReadHoldsUpNeitherOthersNorTheEnd) {
  const OlderListener deaf(OlderListener::Frames::kNeverRead);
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
