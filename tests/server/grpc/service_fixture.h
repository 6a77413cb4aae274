// ServiceTest: a cluster in memory, each node with a gRPC server on a free loopback port, and plain
// stubs to them, as a client in any language would have.
#pragma once

#include <grpcpp/grpcpp.h>
#include <gtest/gtest.h>
#include <jangada/v1/admin.grpc.pb.h>
#include <jangada/v1/group.grpc.pb.h>
#include <jangada/v1/log.grpc.pb.h>

#include <chrono>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "server/config/config.h"
#include "server/grpc/call/status_map.h"
#include "server/grpc/grpc_server.h"
#include "tests/server/broker/broker_interceptor.h"
#include "tests/server/node/memory_cluster.h"

namespace jangada::server::testing {

inline constexpr std::chrono::seconds kTestDeadline{60};

class ServiceTest : public ::testing::Test {
 protected:
  struct TestNode {
    explicit TestNode(Broker& real) : broker(real) {}
    BrokerInterceptor broker;
    std::unique_ptr<GrpcServer> server;
    std::unique_ptr<v1::Log::Stub> log;
    std::unique_ptr<v1::Admin::Stub> admin;
    std::unique_ptr<v1::ConsumerGroup::Stub> groups;
    std::shared_ptr<grpc::Channel> channel;
  };

  explicit ServiceTest(const MemoryCluster::Options& options = {})
      : cluster_(WithoutGrpcPorts(options)) {
    for (int32_t id = 1; id <= options.nodes; ++id) {
      nodes_[id] = std::make_unique<TestNode>(cluster_.broker(NodeId(id)));
    }
    for (int32_t id = 1; id <= options.nodes; ++id) Serve(id, {});
  }

  void TearDown() override {
    for (auto& [id, node] : nodes_) node->broker.ReleaseAnswers();
    for (auto& [id, node] : nodes_) {
      if (node->server) node->server->Shutdown(0);
    }
    for (auto& [id, node] : nodes_) node->broker.Stop();
    cluster_.KillAll();
  }

  /// Until a node serves, nobody dials a port that may be another process's.
  static MemoryCluster::Options WithoutGrpcPorts(MemoryCluster::Options options) {
    options.configure = [configure = std::move(options.configure)](Config& config) {
      config.grpc.listen.port = 0;
      configure(config);
    };
    return options;
  }

  TestNode& Node(int32_t id) { return *nodes_.at(id); }

  /// Starts the node's server anew, with other options.
  TestNode& Serve(int32_t id, const GrpcServerOptions& options) {
    TestNode* const node = nodes_.at(id).get();
    node->server = std::make_unique<GrpcServer>(node->broker, options);
    const Status started = node->server->Start("127.0.0.1:0");
    EXPECT_TRUE(started.ok());
    const uint16_t port = node->server->port();
    SetGrpcPort(NodeId(id), port);
    grpc::ChannelArguments arguments;
    arguments.SetInt(GRPC_ARG_USE_LOCAL_SUBCHANNEL_POOL, 1);
    arguments.SetMaxReceiveMessageSize(64 << 20);
    node->channel = grpc::CreateCustomChannel("127.0.0.1:" + std::to_string(port),
                                              grpc::InsecureChannelCredentials(), arguments);
    node->log = v1::Log::NewStub(node->channel);
    node->admin = v1::Admin::NewStub(node->channel);
    node->groups = v1::ConsumerGroup::NewStub(node->channel);
    return *node;
  }

  /// Where clients and the other nodes reach the node.
  void SetGrpcPort(NodeId id, uint16_t port) {
    for (auto& [other, node] : nodes_) node->broker.SetGrpcPort(id, port);
  }

  /// Each partition has a replica on every node, and is led by `leader`.
  void CreateTopic(const std::string& name, int32_t partitions, NodeId leader) {
    std::vector<NodeId> replicas = {leader};
    for (const auto& [id, node] : nodes_) {
      if (NodeId(id) != leader) replicas.push_back(NodeId(id));
    }
    cluster_.CreateTopic(name, std::vector(static_cast<size_t>(partitions), replicas));
  }

  /// nullopt: nobody, as between two elections.
  void SetLeader(const TopicPartition& where, std::optional<NodeId> leader) {
    if (leader) cluster_.MoveLeadership(where, *leader);
    for (auto& [id, node] : nodes_) node->broker.SetLeaderless(where, !leader);
  }

  static std::unique_ptr<grpc::ClientContext> Context(
      std::chrono::milliseconds timeout = kTestDeadline) {
    auto context = std::make_unique<grpc::ClientContext>();
    context->set_deadline(std::chrono::system_clock::now() + timeout);
    return context;
  }

  static v1::ErrorDetail Detail(const grpc::Status& status) {
    const auto detail = grpc_api::DetailFrom(status);
    EXPECT_TRUE(detail.has_value())
        << "no detail: " << status.error_code() << " " << status.error_message();
    return detail.value_or(v1::ErrorDetail());
  }

  /// A request for one record of `topic`, whose partition is named unless it is -1.
  static v1::ProduceRequest One(const std::string& topic, int32_t partition,
                                const std::string& value) {
    v1::ProduceRequest request;
    request.set_topic(topic);
    if (partition >= 0) request.set_partition(partition);
    request.add_records()->set_value(value);
    return request;
  }

  static v1::ProduceResponse Produce(TestNode& node, const v1::ProduceRequest& request) {
    v1::ProduceResponse response;
    const auto context = Context();
    const grpc::Status status = node.log->Produce(context.get(), request, &response);
    EXPECT_TRUE(status.ok()) << status.error_message();
    return response;
  }

  static grpc::Status TryProduce(TestNode& node, const v1::ProduceRequest& request,
                                 std::chrono::milliseconds timeout = kTestDeadline) {
    v1::ProduceResponse response;
    const auto context = Context(timeout);
    return node.log->Produce(context.get(), request, &response);
  }

  std::vector<std::string> Values(const TopicPartition& where) {
    std::vector<std::string> values;
    for (const auto& record : cluster_.Records(where))
      values.push_back(record.value.value_or("(none)"));
    return values;
  }

  MemoryCluster cluster_;
  std::map<int32_t, std::unique_ptr<TestNode>> nodes_;
};

}  // namespace jangada::server::testing
