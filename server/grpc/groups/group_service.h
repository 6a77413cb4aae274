// What other services use of the service ConsumerGroup. Any thread.
#pragma once

#include "jangada/v1/group.pb.h"
#include "server/grpc/call/unary_call.h"

namespace jangada::server::grpc_api {

/// Puts the groups of all nodes into `response`, and the nodes whose groups may be missing.
/// `scope`: of the calls to the other nodes.
void ListAllGroups(UnaryCall* call, const CallScope& scope, v1::ListGroupsResponse* response,
                   Callback<> done);

}  // namespace jangada::server::grpc_api
