// Fetch and Consume send batches from the store's buffers: what that leaves on the wire, and what
// a client that does not read keeps in memory.
#include <grpcpp/generic/generic_stub.h>

#include <atomic>
#include <memory>
#include <string>
#include <utility>

#include "storage/record_batch/record_batch.h"
#include "tests/server/grpc/service_fixture.h"

namespace jangada::server::testing {
namespace {

/// One call, whose client reads only when the test says so.
class UnreadCall {
 public:
  UnreadCall(uint16_t port, const std::string& method, const google::protobuf::Message& request) {
    grpc::ChannelArguments arguments;  // or the client's buffer grows until it holds everything
    arguments.SetInt(GRPC_ARG_HTTP2_BDP_PROBE, 0);
    grpc::GenericStub stub(grpc::CreateCustomChannel(
        "127.0.0.1:" + std::to_string(port), grpc::InsecureChannelCredentials(), arguments));
    context_.set_deadline(std::chrono::system_clock::now() + kTestDeadline);
    rpc_ = stub.PrepareCall(&context_, "/jangada.v1.Log/" + method, &queue_);
    rpc_->StartCall(this);
    Await();
    const grpc::Slice slice(request.SerializeAsString());
    rpc_->WriteLast(grpc::ByteBuffer(&slice, 1), {}, this);
    Await();
  }
  UnreadCall(const UnreadCall&) = delete;
  UnreadCall& operator=(const UnreadCall&) = delete;
  ~UnreadCall() {
    context_.TryCancel();
    grpc::Status status;
    rpc_->Finish(&status, this);
    Await();
  }

  std::string Read() {
    grpc::ByteBuffer response;
    rpc_->Read(&response, this);
    Await();
    grpc::Slice flat;
    EXPECT_TRUE(response.DumpToSingleSlice(&flat).ok());
    return {flat.begin(), flat.end()};
  }

 private:
  void Await() {
    void* tag = nullptr;
    bool ok = false;
    EXPECT_TRUE(queue_.Next(&tag, &ok) && ok);
  }

  grpc::CompletionQueue queue_;
  grpc::ClientContext context_;
  std::unique_ptr<grpc::GenericClientAsyncReaderWriter> rpc_;
};

class SharedBatchesTest : public ServiceTest {
 protected:
  static constexpr size_t kBufferBytes = 1 << 20;
  static constexpr size_t kValueBytes = 100 << 10;

  SharedBatchesTest() : node_(Node(1)) {
    CreateTopic("t", 2, NodeId(1));
    for (char letter = 'a'; letter < 'g'; ++letter) {
      Produce(node_, One("t", 1, std::string(kValueBytes, letter)));
    }
    EXPECT_TRUE(node_.log->Fetch(Context().get(), FetchOfAll(), &stored_).ok());
  }

  static v1::FetchRequest FetchOfAll() {
    v1::FetchRequest request;
    request.set_topic("t");
    request.set_partition(1);
    request.set_format(v1::RECORD_FORMAT_BATCHES);
    return request;
  }

  /// From now on a fetch fills a buffer of kBufferBytes, and leaves out all but `count` batches.
  void ServeOnly(int count) {
    node_.broker.AlterFetched(
        [count, stored = stored_, buffers = buffers_](const FetchRequest&, FetchResult& read) {
          ++*buffers;
          const std::shared_ptr<std::string> buffer(new std::string, [buffers](std::string* freed) {
            delete freed;
            --*buffers;
          });
          buffer->reserve(kBufferBytes);
          read.batches.clear();
          for (int i = 0; i < count; ++i) {
            const size_t at = buffer->size();
            const std::string_view all = buffer->append(stored.batches(i));
            read.batches.push_back({.base_offset = i, .bytes = Bytes(buffer, all.substr(at))});
          }
        });
  }

  std::unique_ptr<UnreadCall> Start(const std::string& method, int count) {
    ServeOnly(count);
    const uint16_t port = node_.server->port();
    if (method == "Fetch") return std::make_unique<UnreadCall>(port, method, FetchOfAll());
    v1::ConsumeRequest request;
    v1::ConsumePartition* const asked = request.add_partitions();
    asked->set_topic("t");
    asked->set_partition(1);
    asked->set_offset(0);
    asked->set_end_offset(count);
    request.set_format(v1::RECORD_FORMAT_BATCHES);
    return std::make_unique<UnreadCall>(port, method, request);
  }

  size_t Counted() const { return node_.server->stats().consume_bytes; }

  template <class Response>
  void ExpectAsProtobufWritesIt(const std::string& method, int count) {
    const std::string wire = Start(method, count)->Read();
    Response response;
    ASSERT_TRUE(response.ParseFromString(wire));
    EXPECT_TRUE(response.SerializeAsString() == wire);
    EXPECT_EQ(response.next_offset(), count);
    ASSERT_EQ(response.batches_size(), count);
    for (int i = 0; i < count; ++i) {
      EXPECT_EQ(storage::ReadBatchHeader(response.batches(i))->base_offset, i);
      const auto records = storage::DecodeRecords(response.batches(i), i);
      ASSERT_TRUE(records.ok());
      EXPECT_TRUE(records->at(0).value == std::string(kValueBytes, static_cast<char>('a' + i)));
    }
  }

  TestNode& node_;
  v1::FetchResponse stored_;
  const std::shared_ptr<std::atomic<int>> buffers_ = std::make_shared<std::atomic<int>>(0);
};

TEST_F(SharedBatchesTest, ResponsesAreWhatProtobufWrites) {
  for (const int count : {2, 6}) {
    ExpectAsProtobufWritesIt<v1::FetchResponse>("Fetch", count);
    ExpectAsProtobufWritesIt<v1::ConsumeResponse>("Consume", count);
  }
}

TEST_F(SharedBatchesTest, ClientThatDoesNotReadIsChargedTheWholeBufferThatItKeeps) {
  for (const std::string method : {"Fetch", "Consume"}) {
    auto call = Start(method, 6);
    ASSERT_TRUE(Eventually([&] { return Counted() >= kBufferBytes; })) << method;
    EXPECT_EQ(*buffers_, 1) << method;
    call.reset();
    ASSERT_TRUE(Eventually([&] { return Counted() == 0 && *buffers_ == 0; })) << method;
  }
}

TEST_F(SharedBatchesTest, ClientThatDoesNotReadASmallAnswerKeepsNoBuffer) {
  for (const std::string method : {"Fetch", "Consume"}) {
    auto call = Start(method, 2);
    ASSERT_TRUE(Eventually([&] { return Counted() > 2 * kValueBytes && *buffers_ == 0; }))
        << method;
    EXPECT_LT(Counted(), 3 * kValueBytes) << method;
    call.reset();
    ASSERT_TRUE(Eventually([&] { return Counted() == 0; })) << method;
  }
}

}  // namespace
}  // namespace jangada::server::testing
