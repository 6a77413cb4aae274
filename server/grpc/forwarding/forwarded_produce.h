// ForwardedProduce: a ProduceStream to a partition's leader, over which this node passes on the
// batches of one ProduceQueue. Unlike calls, they cannot overtake each other. Any thread.
#pragma once

#include <memory>

#include "base/callback.h"
#include "base/result.h"
#include "server/grpc/call/call_scope.h"
#include "server/grpc/forwarding/peers.h"
#include "server/partition/requests.h"

namespace jangada::server::grpc_api {

class ForwardedProduce {
 public:
  /// `scope` is that of the client's stream.
  ForwardedProduce(std::shared_ptr<Peer> leader, const CallScope& scope);
  /// The stream ends once what was sent is answered.
  ~ForwardedProduce();
  ForwardedProduce(const ForwardedProduce&) = delete;
  ForwardedProduce& operator=(const ForwardedProduce&) = delete;

  /// False once the stream has broken: then each Send fails as not done.
  bool is_open() const;
  /// `done` gets what remote::Produce would answer, perhaps before the call returns.
  void Send(const ProduceRequest& request, TimePoint deadline,
            Callback<Result<ProduceResult>> done);

 private:
  class Stream;
  std::shared_ptr<Stream> stream_;
};

}  // namespace jangada::server::grpc_api
