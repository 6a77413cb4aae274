// TransactionTest: real coordinators behind the gRPC servers. The topic "t" has two partitions that
// node 2 leads, and a producer's calls go to node 1 unless a test says otherwise.
#pragma once

#include <jangada/v1/transaction.grpc.pb.h>

#include <map>
#include <string>
#include <utility>

#include "tests/server/grpc/service_fixture.h"

namespace jangada::server::testing {

class TransactionTest : public ServiceTest {
 protected:
  using Stub = v1::Transactions::Stub;

  struct Writer {
    std::string id;
    v1::ProducerIdentity producer;
    std::map<std::pair<std::string, int32_t>, int32_t> sequences;

    /// The next record of its transaction.
    v1::ProduceRequest Next(const std::string& value, int32_t partition = 0,
                            const std::string& topic = "t") {
      v1::ProduceRequest request = One(topic, partition, value);
      request.set_transactional_id(id);
      request.set_producer_id(producer.producer_id());
      request.set_producer_epoch(producer.producer_epoch());
      request.set_base_sequence(sequences[{topic, partition}]++);
      return request;
    }
  };

  TransactionTest()
      : ServiceTest({.configure = [](Config& config) { config.transactions.partitions = 3; }}) {
    CreateTopic("t", 2, NodeId(2));
  }

  template <class Request, class Response>
  grpc::Status Call(int32_t node,
                    grpc::Status (Stub::*method)(grpc::ClientContext*, const Request&, Response*),
                    const Request& request, Response* response) {
    Stub stub(Node(node).channel);
    return (stub.*method)(Context().get(), request, response);
  }

  Writer Init(const std::string& id, int32_t node = 1) {
    v1::InitTransactionsRequest request;
    request.set_transactional_id(id);
    v1::InitTransactionsResponse response;
    const grpc::Status status = Call(node, &Stub::Init, request, &response);
    EXPECT_TRUE(status.ok()) << status.error_message();
    return {.id = id, .producer = response.producer(), .sequences = {}};
  }

  grpc::Status TryEnd(Writer& writer, bool commit, int32_t node = 1) {
    v1::EndTransactionRequest request;
    request.set_transactional_id(writer.id);
    *request.mutable_producer() = writer.producer;
    request.set_commit(commit);
    v1::EndTransactionResponse response;
    grpc::Status status = Call(node, &Stub::End, request, &response);
    if (status.ok()) writer = {.id = writer.id, .producer = response.producer(), .sequences = {}};
    return status;
  }

  /// Returns once readers can tell.
  void End(Writer& writer, bool commit, int32_t node = 1) {
    const grpc::Status status = TryEnd(writer, commit, node);
    ASSERT_TRUE(status.ok()) << status.error_message();
    ASSERT_TRUE(Eventually([&] { return Describe(writer.id).start_ms() == -1; }));
  }

  /// A whole transaction of one record in t/0.
  void Write(Writer& writer, const std::string& value, bool commit) {
    Produce(Node(1), writer.Next(value));
    End(writer, commit);
  }

  v1::TransactionInfo Describe(const std::string& id, int32_t node = 1) {
    v1::DescribeTransactionRequest request;
    request.set_transactional_id(id);
    v1::TransactionInfo info;
    const grpc::Status status = Call(node, &Stub::Describe, request, &info);
    EXPECT_TRUE(status.ok()) << status.error_message();
    return info;
  }
};

}  // namespace jangada::server::testing
