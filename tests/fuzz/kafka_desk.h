// KafkaDesk: the Kafka door without its sockets, in front of an InstantBroker: a frame in, its
// answer out, before the call returns. Every call moves the clock on by a second, so that nothing
// waits. One thread.
#pragma once

#include <cstdint>
#include <memory>
#include <utility>

#include "base/check.h"
#include "base/coding.h"
#include "server/kafka/access/connection.h"
#include "server/kafka/dispatcher.h"
#include "tests/fuzz/instant_broker.h"

namespace jangada::fuzz {

class KafkaDesk {
 public:
  /// `security`: null, or one without worker threads.
  explicit KafkaDesk(server::security::Security* security = nullptr)
      : dispatcher_(broker_, Options(security)) {}

  InstantBroker& broker() { return broker_; }
  server::KafkaStats stats() const { return dispatcher_.stats(); }
  void Wait(int64_t us) { now_us_ += us; }

  /// The requests that follow come by a new connection. Each has an address of its own, so that
  /// failed logins do not throttle the next one.
  server::kafka::Connection& Connect(const server::kafka::ListenerPolicy& policy = {}) {
    static uint64_t connections = 0;
    connection_ = std::make_shared<server::kafka::Connection>(
        dispatcher_.shared(), std::make_shared<server::kafka::ListenerPolicy>(policy),
        "client-" + std::to_string(++connections), [](Callback<> task) { task(); });
    return *connection_;
  }

  /// One request, without its length. What is answered is a well-formed frame.
  server::kafka::Reply Ask(Bytes frame) {
    int answers = 0;
    server::kafka::Reply reply;
    dispatcher_.Dispatch(
        std::move(frame), gone_,
        [&](server::kafka::Reply got) {
          ++answers;
          reply = std::move(got);
        },
        connection_);
    CHECK_EQ(answers, 1);
    size_t size = 0;
    for (const Bytes& part : reply.frame) size += part.size();
    if (size > 0) {
      CHECK_EQ(LoadBig<uint32_t>(reply.frame.front().data()), size - sizeof(uint32_t));
    }
    return reply;
  }

  /// When nothing is under way, nothing is held.
  void CheckNothingHeld() { CHECK_EQ(dispatcher_.shared().fetch_bytes.used(), 0U); }

 private:
  server::kafka::KafkaOptions Options(server::security::Security* security) {
    server::kafka::KafkaOptions options{.security = security};
    options.now_us = [this] { return now_us_ += 1'000'000; };
    return options;
  }

  int64_t now_us_ = 0;
  InstantBroker broker_;
  server::kafka::Dispatcher dispatcher_;
  std::shared_ptr<server::kafka::Connection> connection_;  // null: a new one for each request
  std::shared_ptr<CancellationToken> gone_ = std::make_shared<CancellationToken>();
};

}  // namespace jangada::fuzz
