// MirrorLeaders: takes the calls about mirrored partitions to the nodes that lead them. Each is
// tried once, since the mirroring process asks again by itself. Any thread; `done` on an
// unspecified one.
#pragma once

#include <cstddef>
#include <vector>

#include "jangada/v1/mirror.pb.h"
#include "server/grpc/forwarding/forwarding_broker.h"

namespace jangada::server::grpc_api {

class MirrorLeaders {
 public:
  /// Both outlive the calls.
  MirrorLeaders(ForwardingBroker& forwarding, const CallScope& scope)
      : forwarding_(forwarding), scope_(scope) {}

  /// Sends the partitions that other nodes lead there, one call to a node. `answer` gets their
  /// places in `request`. Returns the places of those that are left for this node.
  using Answer = std::function<void(int place, Result<v1::ImportResponse::Partition>)>;
  std::vector<int> ImportElsewhere(const v1::ImportRequest& request, const Answer& answer) const;

  /// The partitions that the other nodes lead and the processes that report to them, as far as they
  /// answer.
  void DescribeElsewhere(const v1::DescribeMirrorsRequest& request,
                         Callback<v1::DescribeMirrorsResponse> done) const;

 private:
  ForwardingBroker& forwarding_;
  const CallScope& scope_;
};

}  // namespace jangada::server::grpc_api
