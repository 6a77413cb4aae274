// The service Admin. Changes of the cluster go to the broker, which passes them to the controller;
// questions about one partition go to its leader through the forwarding broker. The handlers below
// have files of their own.
#pragma once

#include "jangada/v1/admin.pb.h"
#include "server/grpc/call/unary_call.h"

namespace jangada::server::grpc_api {

/// Refuses a max.message.bytes among `configs` that is more than a node takes, unless `topic` has
/// it already. Kafka's API accepts it, as Kafka does. `topic` may be null.
Status CheckMaxMessageBytes(const google::protobuf::Map<std::string, std::string>& configs,
                            const TopicInfo* topic);

void ServeCompactTopic(UnaryCall* call, const v1::CompactTopicRequest* request,
                       v1::CompactTopicResponse* response);
void ServeDescribePartitions(UnaryCall* call, const v1::DescribePartitionsRequest* request,
                             v1::DescribePartitionsResponse* response);

}  // namespace jangada::server::grpc_api
