// Dispatcher: a frame of the Kafka protocol in, a frame out. It knows keys and versions, but no
// socket, and no clock but the one that it is given, so that the simulator can drive it. What it
// cannot serve closes the connection, as Kafka does; only ApiVersions of an unknown version is
// answered, in version 0, so that a newer client learns what it may speak. Any thread, but one for
// each connection.
#pragma once

#include <memory>

#include "base/bytes.h"
#include "base/callback.h"
#include "server/kafka/call.h"
#include "server/kafka/handler_context.h"

namespace jangada::server::kafka {

class Dispatcher {
 public:
  /// `broker` outlives the calls. This outlives whatever the broker still holds of them.
  explicit Dispatcher(Broker& broker, const KafkaOptions& options = {})
      : shared_(broker, options) {}

  /// `frame`: a request without its length. `gone`: set when nobody waits for the reply any more.
  /// `done`: called once, possibly before this returns, on an unspecified thread. `connection`:
  /// null stands for an anonymous client of the default listener. `order` (optional): that of the
  /// connection's batches. True: the call may wait for minutes, but its frame is let go.
  bool Dispatch(Bytes frame, std::shared_ptr<const CancellationToken> gone, Callback<Reply> done,
                std::shared_ptr<Connection> connection = {},
                std::shared_ptr<ProduceOrder> order = {});

  HandlerContext& shared() { return shared_; }
  /// Any thread.
  KafkaStats stats() const { return shared_.meter.Stats(); }

 private:
  HandlerContext shared_;
};

}  // namespace jangada::server::kafka
