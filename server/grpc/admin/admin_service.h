// The service Admin. Changes of the cluster go to the broker, which passes them to the controller;
// questions about one partition go to its leader through the forwarding broker. The handlers below
// have files of their own.
#pragma once

#include "jangada/v1/admin.pb.h"
#include "server/grpc/call/unary_call.h"

namespace jangada::server::grpc_api {

void ServeCompactTopic(UnaryCall* call, const v1::CompactTopicRequest* request,
                       v1::CompactTopicResponse* response);
void ServeDescribePartitions(UnaryCall* call, const v1::DescribePartitionsRequest* request,
                             v1::DescribePartitionsResponse* response);

}  // namespace jangada::server::grpc_api
