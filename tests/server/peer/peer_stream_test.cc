// The frames of a stream: their order, and peers that do not read.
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

/// Node 2 by hand. It answers the hello and never reads a frame.
class DeafListener final : public v1::Peer::Service {
 public:
  DeafListener() {
    grpc::ServerBuilder builder;
    builder.AddListeningPort("127.0.0.1:0", grpc::InsecureServerCredentials(), &port_);
    builder.RegisterService(this);
    server_ = builder.BuildAndStart();
  }
  ~DeafListener() override { server_->Shutdown(std::chrono::system_clock::now()); }
  DeafListener(const DeafListener&) = delete;
  DeafListener& operator=(const DeafListener&) = delete;

  Endpoint endpoint() const { return {"127.0.0.1", static_cast<uint16_t>(port_)}; }

  grpc::Status Connect(grpc::ServerContext* context,
                       grpc::ServerReaderWriter<v1::PeerHelloReply, v1::PeerFrame>* call) override {
    v1::PeerHelloReply reply;
    wire::EncodeIdentity(IdentityOf(2), reply.mutable_identity());
    call->Write(reply);
    while (!context->IsCancelled()) {
      std::this_thread::sleep_for(std::chrono::milliseconds(10));
    }
    return grpc::Status::OK;
  }

 private:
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

TEST(PeerStreamTest, APeerThatDoesNotReadHoldsUpNeitherOthersNorTheEnd) {
  const DeafListener deaf;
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
