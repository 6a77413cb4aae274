// Call: one request under way, as its handler sees it: what it asks, and the way back. A handler
// takes it by value and ends it, at once or later and on any thread, by one of Answer,
// AnswerNothing and Close. A call that is dropped closes its connection: its client must not wait
// for ever. So does an answer of a node that is cut off, if its client would ask that node again:
// Kafka has no error that means "ask another broker".
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/callback.h"
#include "server/kafka/handler_context.h"
#include "server/kafka/produce_order.h"
#include "server/kafka/protocol/frames.h"

namespace jangada::server::kafka {

class Connection;

/// What a request came to, for its connection.
struct Reply {
  std::vector<Bytes> frame;                      // empty: nothing is sent
  std::optional<std::string> close;              // the connection is closed after it, and why
  std::shared_ptr<MemoryBudget> budget;          // if it may go before `held`
  BudgetShare held;                              // given back when the frame has left
  std::vector<ProduceOrder::Place> places = {};  // as long
  AnswerBudget::Share records = {};              // as long, and in the place of `held`
  bool sends_on = false;  // `close` is no fault of the client's: it is to turn to another node
};

/// A request that was cut from its connection and whose head was read.
struct Incoming {
  HandlerContext& shared;
  size_t place = 0;      // of its key in Apis()
  int64_t began_us = 0;  // by the API's clock
  RequestHeader header;
  ResponseFormat format;
  Reader body;
  size_t frame_bytes = 0;  // of the whole request, which `body` and its slices hold
  std::shared_ptr<const CancellationToken> gone;  // set when the connection is closed
  std::shared_ptr<ProduceOrder> order;            // the connection's; null: none is kept
  Callback<Reply> done;
  std::shared_ptr<Connection> connection;
  std::optional<CallerKey> turn = {};  // set if the workers serve the request
};

template <class Request>
class Call {
 public:
  using Response = typename Request::Response;
  using Amendment = Callback<const Request&, Response&>;

  Call(Incoming incoming, Request its_request)
      : request(std::move(its_request)),
        shared_(&incoming.shared),
        place_(incoming.place),
        began_us_(incoming.began_us),
        format_(incoming.format),
        frame_bytes_(incoming.frame_bytes),
        gone_(std::move(incoming.gone)),
        order_(std::move(incoming.order)),
        client_id_(std::move(incoming.header.client_id).value_or("")),
        connection_(std::move(incoming.connection)),
        turn_(incoming.turn),
        done_(std::move(incoming.done)) {}
  Call(Call&&) noexcept = default;
  Call& operator=(Call&&) = delete;
  ~Call() {
    if (done_) Close("a request was not answered");
  }

  Request request;

  HandlerContext& shared() const { return *shared_; }
  Broker& broker() const { return shared_->broker; }
  int16_t version() const { return format_.version; }
  /// What a slice of the request keeps in memory as long as it is there.
  size_t frame_bytes() const { return frame_bytes_; }
  const std::shared_ptr<const CancellationToken>& gone() const { return gone_; }
  /// Null: the connection keeps none.
  const std::shared_ptr<ProduceOrder>& order() const { return order_; }
  /// What the client calls itself; empty: nothing.
  const std::string& client_id() const { return client_id_; }
  Connection& connection() const { return *connection_; }

  /// Runs `task` on the workers if they serve this request, and else at once. The broker answers on
  /// a shard, where a handler must not build a long response. `task` may own this call.
  void Continue(Callback<> task) const {
    RunOnWorkers(turn_ ? shared_->options.workers : nullptr, turn_.value_or(0), std::move(task));
  }

  /// `amend` sees the handler's response before it is encoded; the one added last sees it first.
  void BeforeAnswer(Amendment amend) { amendments_.push_back(std::move(amend)); }

  void Answer(const Response& response, AnswerBudget::Share records = {}) {
    EncodedResponse encoded = Encode(response);
    Reply reply{.frame = std::move(encoded.frame), .records = std::move(records)};
    if (encoded.says_retry_here && !keeps_connection_) {
      const Status may_retry = broker().CheckNotCutOff();
      reply.sends_on = !may_retry.ok();
      if (reply.sends_on) reply.close = may_retry.error().message;
    }
    Finish(std::move(reply), encoded.names_error);
  }
  /// The answer leaves the connection open, even if this node is cut off.
  void KeepConnection() { keeps_connection_ = true; }
  /// `places`: they are kept until the response has left.
  void Answer(const Response& response, std::vector<ProduceOrder::Place> places) {
    EncodedResponse encoded = Encode(response);
    Finish({.frame = std::move(encoded.frame), .places = std::move(places)}, encoded.names_error);
  }
  /// For requests that want no response, where only closing can report an amendment.
  void AnswerNothing() {
    if (!amendments_.empty()) return Close("a part of a request without a response was refused");
    Finish({}, false);
  }
  void AnswerAndClose(const Response& response, std::string why) {
    Finish({.frame = Encode(response).frame, .close = std::move(why)}, true);
  }
  void Close(std::string why) { Finish({.close = std::move(why)}, true); }

 private:
  EncodedResponse Encode(const Response& response) {
    if (amendments_.empty()) return EncodeResponse(format_, response);
    Response amended = response;
    for (; !amendments_.empty(); amendments_.pop_back()) amendments_.back()(request, amended);
    return EncodeResponse(format_, amended);
  }

  void Finish(Reply reply, bool in_error) {
    CHECK(done_);
    shared_->meter.Ended(place_, shared_->NowUs() - began_us_, in_error);
    std::exchange(done_, nullptr)(std::move(reply));
  }

  HandlerContext* shared_;
  size_t place_;
  int64_t began_us_;
  ResponseFormat format_;
  size_t frame_bytes_;
  std::shared_ptr<const CancellationToken> gone_;
  std::shared_ptr<ProduceOrder> order_;
  std::string client_id_;
  std::shared_ptr<Connection> connection_;
  std::optional<CallerKey> turn_;
  std::vector<Amendment> amendments_;
  bool keeps_connection_ = false;
  Callback<Reply> done_;
};

/// A callback for the broker that owns the call, and passes its value to `answer(call, value)`
/// through Call::Continue.
template <class Value, class Request, class Answer>
Callback<Value> ContinueWith(Call<Request> call, Answer answer) {
  return [call = std::make_shared<Call<Request>>(std::move(call)),
          answer = std::move(answer)](Value value) mutable {
    call->Continue([call, answer = std::move(answer), value = std::move(value)]() mutable {
      answer(*call, std::move(value));
    });
  };
}

/// A callback that answers `work->call` with `work->response`, through Call::Continue.
template <class Work>
Callback<> AnswerOf(std::shared_ptr<Work> work) {
  return [work] { work->call.Continue([work] { work->call.Answer(work->response); }); };
}

}  // namespace jangada::server::kafka
