// AskKafka: a call through the Kafka client network as a client makes it: the request is encoded to
// a frame, the product's own dispatcher takes that apart and serves it, and the frame that comes
// back is decoded. Only the sockets are missing. One thread.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "server/kafka/access/connection.h"
#include "server/kafka/dispatcher.h"
#include "server/kafka/protocol/frames.h"
#include "tests/sim/client_network.h"

namespace jangada::sim {

/// Without its length. REQUIRES: not ApiVersions, whose header is never flexible.
template <class Request>
Bytes EncodeFrame(const Request& request, int16_t version, const std::string& client_id) {
  server::kafka::Writer writer;
  writer.WriteMessage(server::kafka::RequestHeader{
      .key = Request::kKey, .version = version, .correlation_id = 1, .client_id = client_id});
  const bool flexible = version >= Request::kFlexibleSince;
  writer.SetVersion(version, flexible);
  if (flexible) writer.NoTags();
  writer.WriteMessage(request);
  std::string frame;
  for (const Bytes& piece : writer.Finish()) frame += piece.view();
  return Bytes(frame.substr(sizeof(int32_t)));
}

/// `frame`: with its length, as one piece. kDataCorrupt if it is no answer to such a request.
template <class Request>
Result<typename Request::Response> DecodeFrame(const Bytes& frame, int16_t version) {
  constexpr size_t kHead = 2 * sizeof(int32_t);  // its length, the correlation id
  if (frame.size() < kHead) return Error{ErrorCode::kDataCorrupt, "a frame without a head"};
  server::kafka::Reader reader(frame.Slice(kHead, frame.size() - kHead));
  const bool flexible = version >= Request::kFlexibleSince;
  reader.SetVersion(version, flexible);
  if (flexible) reader.SkipTags();
  typename Request::Response response;
  reader.ReadMessage(response);
  if (!reader.ok()) return Error{ErrorCode::kDataCorrupt, reader.Why()};
  if (reader.remaining() > 0) return Error{ErrorCode::kDataCorrupt, "a frame that is too long"};
  return response;
}

template <class Response>
struct KafkaAnswer {
  Response response;
  bool closes = false;  // the node closes the connection after it
};

/// A connection that carries several requests, as the node sees it.
class KafkaConnection {
 public:
  /// The first request opens it, and so does the first after a restart of the node.
  std::shared_ptr<server::kafka::Connection> At(SimNode& node) {
    if (std::exchange(life_, node.life()) != node.life()) {
      connection_ = std::make_shared<server::kafka::Connection>(
          node.kafka().shared(), std::make_shared<server::kafka::ListenerPolicy>(), "", nullptr);
    }
    return connection_;
  }

 private:
  uint64_t life_ = 0;  // of the process that has it
  std::shared_ptr<server::kafka::Connection> connection_;
};

struct KafkaExchange {
  NodeId to;
  int64_t timeout_us = 0;
  std::string client_id;
  int16_t version = 0;
  bool outlives_caller = true;                            // see ClientNetwork::AskNode
  std::shared_ptr<KafkaConnection> connection = nullptr;  // null: one for this request alone
};

/// `done`: once. Errors are the client network's: kUnavailable, kTimeout; kDataCorrupt where one of
/// both sides doesn't understand the other.
template <class Request>
void ExchangeKafkaFrames(
    ClientNetwork& client_network, const KafkaExchange& exchange, const Request& request,
    std::function<void(Result<KafkaAnswer<typename Request::Response>>)> done) {
  using Frame = KafkaAnswer<Bytes>;
  // When nobody waits any more the connection is closed.
  auto gone = std::make_shared<CancellationToken>();
  client_network.AskNode<Frame>(
      exchange.to, exchange.timeout_us,
      [frame = EncodeFrame(request, exchange.version, exchange.client_id), gone,
       connection = exchange.connection](SimNode& node, Callback<Result<Frame>> reply) {
        node.kafka().Dispatch(
            frame, gone,
            [reply = std::move(reply)](server::kafka::Reply answer) mutable {
              if (answer.close && answer.frame.empty()) {
                const bool dropped = *answer.close == "a request was not answered";
                return reply(
                    Error{dropped ? ErrorCode::kTimeout : ErrorCode::kDataCorrupt, *answer.close});
              }
              std::string bytes;
              for (const Bytes& piece : answer.frame) bytes += piece.view();
              reply(Frame{Bytes(std::move(bytes)), answer.close.has_value()});
            },
            connection == nullptr ? nullptr : connection->At(node));
      },
      [gone, version = exchange.version, done = std::move(done)](const Result<Frame>& frame) {
        gone->Cancel();
        if (!frame.ok()) return done(frame.error());
        auto response = DecodeFrame<Request>(frame->response, version);
        if (!response.ok()) return done(response.error());
        done(KafkaAnswer<typename Request::Response>{std::move(*response), frame->closes});
      },
      exchange.outlives_caller);
}

/// The same for a client that chooses a node anew after each error, and so need not know of closed
/// connections.
template <class Request>
void AskKafka(ClientNetwork& client_network, NodeId to, int64_t timeout_us,
              const std::string& client_id, int16_t version, const Request& request,
              std::function<void(Result<typename Request::Response>)> done,
              bool outlives_caller = true) {
  ExchangeKafkaFrames<Request>(
      client_network, {to, timeout_us, client_id, version, outlives_caller}, request,
      [done = std::move(done)](Result<KafkaAnswer<typename Request::Response>> answer) {
        if (!answer.ok()) return done(answer.error());
        done(std::move(answer->response));
      });
}

}  // namespace jangada::sim
