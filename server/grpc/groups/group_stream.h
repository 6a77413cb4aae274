// GroupStream: the server's end of the stream of one group member. It finds the group's
// coordinator, and passes on what is said to the member there: on this node, or over a stream to
// another.
#pragma once

#include <grpcpp/grpcpp.h>

#include "jangada/v1/group.pb.h"
#include "server/grpc/call/service_context.h"

namespace jangada::server::grpc_api {

/// The reactor ends itself.
grpc::ServerBidiReactor<grpc::ByteBuffer, grpc::ByteBuffer>* StartGroupStream(
    ServiceContext& shared, const grpc::CallbackServerContext& context);

/// The partition of the groups' topic that keeps a group: where to look for its coordinator.
TopicPartition OffsetsPartitionOf(const std::string& group, const Broker& broker);

/// "127.0.0.1" of "ipv4:127.0.0.1:4711", as the Kafka API shows it: "/127.0.0.1".
std::string HostOf(const std::string& peer);

}  // namespace jangada::server::grpc_api
