// What we rely on in the linked gRPC and Protobuf beyond their interfaces, against servers that the
// test plays by hand.
#include <arpa/inet.h>
#include <google/protobuf/wrappers.pb.h>
#include <grpcpp/generic/generic_stub.h>
#include <grpcpp/grpcpp.h>
#include <gtest/gtest.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <chrono>
#include <future>
#include <string>
#include <thread>

#include "base/compat/grpc_ping.h"
#include "base/compat/protobuf_text.h"
#include "base/unsent_call.h"

namespace jangada {
namespace {

using namespace std::chrono_literals;
using namespace std::string_literals;

constexpr int kPingTimeoutMs = 500;
constexpr int kNoKeepaliveMs = 3'600'000;

class LoopbackSocket {
 public:
  explicit LoopbackSocket(int type) : fd_(socket(AF_INET, type, 0)) {
    sockaddr_in address{};
    address.sin_family = AF_INET;
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    socklen_t size = sizeof address;
    EXPECT_EQ(bind(fd_, reinterpret_cast<sockaddr*>(&address), size), 0);
    getsockname(fd_, reinterpret_cast<sockaddr*>(&address), &size);
    address_ = "127.0.0.1:" + std::to_string(ntohs(address.sin_port));
  }
  ~LoopbackSocket() { close(fd_); }

  int fd() const { return fd_; }
  const std::string& address() const { return address_; }

 private:
  const int fd_;
  std::string address_;
};

/// One unary call. Its deadline is shorter than gRPC's own timeout for a ping.
std::future<grpc::Status> CallAt(const std::string& target, grpc::ChannelArguments arguments = {}) {
  arguments.SetInt(GRPC_ARG_ENABLE_HTTP_PROXY, 0);
  arguments.SetInt(GRPC_ARG_ENABLE_RETRIES, 0);
  return std::async(std::launch::async, [target, arguments] {
    grpc::GenericStub stub(
        grpc::CreateCustomChannel(target, grpc::InsecureChannelCredentials(), arguments));
    grpc::ClientContext context;
    context.set_deadline(
        gpr_time_add(gpr_now(GPR_CLOCK_MONOTONIC), gpr_time_from_seconds(50, GPR_TIMESPAN)));
    const grpc::Slice text("request"s);
    const grpc::ByteBuffer request(&text, 1);
    grpc::ByteBuffer response;
    grpc::Status status;
    grpc::CompletionQueue queue;
    const auto call = stub.PrepareUnaryCall(&context, "/test/Call", request, &queue);
    call->StartCall();
    call->Finish(&response, &status, &status);
    void* tag = nullptr;
    bool ok = false;
    queue.Next(&tag, &ok);
    return status;
  });
}

grpc::ChannelArguments WithKeepalive(int every_ms) {
  grpc::ChannelArguments arguments;
  arguments.SetInt(GRPC_ARG_KEEPALIVE_TIME_MS, every_ms);
  for (const auto& [name, value] : compat::GrpcKeepaliveTimeout(kPingTimeoutMs)) {
    arguments.SetInt(name, value);
  }
  return arguments;
}

/// The HTTP/2 server of one call. It answers no ping, as if the answer waited behind records.
class Http2ServerTest : public ::testing::Test {
 protected:
  enum Type : char { kData = 0, kHeaders = 1, kReset = 3, kSettings = 4 };
  static constexpr char kEndStream = 1, kAck = 1, kEndHeaders = 4;

  ~Http2ServerTest() override { close(connection_); }

  /// Returns once the call's request has arrived.
  std::future<grpc::Status> Accept(const grpc::ChannelArguments& arguments) {
    listen(listener_.fd(), 1);
    std::future<grpc::Status> call = CallAt(listener_.address(), arguments);
    connection_ = accept(listener_.fd(), nullptr, nullptr);
    Send(kSettings, 0, "");
    std::array<char, 1024> bytes{};
    for (std::string all; all.find("request") == std::string::npos;) {
      const ssize_t count = read(connection_, bytes.data(), bytes.size());
      if (count <= 0) break;
      all.append(bytes.data(), static_cast<size_t>(count));
    }
    Send(kSettings, kAck, "");
    return call;
  }

  /// REQUIRES: a payload of less than 128 bytes.
  void Send(Type type, char flags, const std::string& payload) const {
    const char stream = type == kSettings ? 0 : 1;
    const std::string frame =
        std::string{0, 0, static_cast<char>(payload.size()), type, flags, 0, 0, 0, stream} +
        payload;
    send(connection_, frame.data(), frame.size(), MSG_NOSIGNAL);
  }

  static std::string Header(const std::string& name, const std::string& value) {
    return "\0"s + static_cast<char>(name.size()) + name + static_cast<char>(value.size()) + value;
  }

 private:
  LoopbackSocket listener_{SOCK_STREAM};
  int connection_ = -1;
};

TEST_F(Http2ServerTest, ACallThatReceivesOutlastsThePingTimeout) {
  constexpr char kResponseBytes = 20;
  std::future<grpc::Status> call = Accept(WithKeepalive(kNoKeepaliveMs));
  Send(kHeaders, kEndHeaders,
       Header(":status", "200") + Header("content-type", "application/grpc"));
  Send(kData, 0, "\0\0\0\0"s + kResponseBytes);
  for (int i = 0; i < kResponseBytes; ++i) {
    std::this_thread::sleep_for(100ms);  // the slow line
    Send(kData, 0, "x");
  }
  Send(kHeaders, kEndHeaders | kEndStream, Header("grpc-status", "0"));
  const grpc::Status status = call.get();
  EXPECT_TRUE(status.ok()) << status.error_message();
}

TEST_F(Http2ServerTest, ASilentServerIsGivenUp) {
  const grpc::Status status = Accept(WithKeepalive(1'000)).get();
  EXPECT_EQ(status.error_code(), grpc::StatusCode::UNAVAILABLE) << status.error_message();
  EXPECT_FALSE(SaysNotSent(status.error_message())) << status.error_message();
}

TEST_F(Http2ServerTest, TheResetOfAFullPoolIsNotTakenForALargeMessage) {
  std::future<grpc::Status> call = Accept({});
  Send(kReset, 0, "\0\0\0\x0b"s);  // ENHANCE_YOUR_CALM
  const grpc::Status status = call.get();
  EXPECT_EQ(status.error_code(), grpc::StatusCode::RESOURCE_EXHAUSTED);
  EXPECT_FALSE(SaysTooLarge(status.error_message())) << status.error_message();
}

TEST_F(Http2ServerTest, ALargeMessageIsRecognized) {
  grpc::ChannelArguments arguments;
  arguments.SetMaxReceiveMessageSize(1);
  std::future<grpc::Status> call = Accept(arguments);
  Send(kHeaders, kEndHeaders,
       Header(":status", "200") + Header("content-type", "application/grpc"));
  Send(kData, 0, "\0\0\0\0\2xx"s);
  Send(kHeaders, kEndHeaders | kEndStream, Header("grpc-status", "0"));
  const grpc::Status status = call.get();
  EXPECT_EQ(status.error_code(), grpc::StatusCode::RESOURCE_EXHAUSTED);
  EXPECT_TRUE(SaysTooLarge(status.error_message())) << status.error_message();
}

TEST(UnsentCall, ARefusedConnectionIsRecognized) {
  const LoopbackSocket not_listening(SOCK_STREAM);
  const grpc::Status status = CallAt(not_listening.address()).get();
  EXPECT_EQ(status.error_code(), grpc::StatusCode::UNAVAILABLE);
  EXPECT_TRUE(SaysNotSent(status.error_message())) << status.error_message();
}

TEST(UnsentCall, ANameThatDoesNotResolveIsRecognized) {
  const LoopbackSocket name_server(SOCK_DGRAM);
  std::future<grpc::Status> call = CallAt("dns://" + name_server.address() + "/gone.test:7092");
  while (call.wait_for(10ms) != std::future_status::ready) {
    std::array<unsigned char, 512> query{};
    sockaddr_in from{};
    socklen_t size = sizeof from;
    auto* const client = reinterpret_cast<sockaddr*>(&from);
    const ssize_t count =
        recvfrom(name_server.fd(), query.data(), query.size(), MSG_DONTWAIT, client, &size);
    if (count <= 0) continue;
    query[2] = 0x85;  // an answer
    query[3] = 0x83;  // NXDOMAIN
    sendto(name_server.fd(), query.data(), static_cast<size_t>(count), 0, client, size);
  }
  const grpc::Status status = call.get();
  EXPECT_EQ(status.error_code(), grpc::StatusCode::UNAVAILABLE);
  EXPECT_TRUE(SaysNotResolved(status.error_message())) << status.error_message();
  EXPECT_TRUE(SaysNotSent(status.error_message()));
}

TEST(OneLineText, HoldsTheFieldsAndNothingElse) {
  google::protobuf::StringValue message;
  EXPECT_EQ(compat::OneLineText(message), "");
  message.set_value("two\nlines");
  EXPECT_EQ(compat::OneLineText(message), R"(value: "two\nlines")");
}

}  // namespace
}  // namespace jangada
