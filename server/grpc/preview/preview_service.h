// The service Preview: what a change would cost. These are the handlers that have files of their
// own, and what they share. Those for users, ACLs, quotas and options are beside their changes. Any
// thread.
#pragma once

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "jangada/v1/preview.pb.h"
#include "server/grpc/call/unary_call.h"

namespace jangada::server::grpc_api {

/// What expires so soon after the change is as good as deleted by it.
inline constexpr int64_t kExpiresSoonMs = 60'000;

void ServePreviewAlterTopicConfigs(UnaryCall* call,
                                   const v1::PreviewAlterTopicConfigsRequest* request,
                                   v1::PreviewAlterTopicConfigsResponse* response);
void ServePreviewCreatePartitions(UnaryCall* call,
                                  const v1::PreviewCreatePartitionsRequest* request,
                                  v1::PreviewResponse* response);

template <class Response>
v1::ChangeWarning* AddWarning(Response* response, v1::ChangeWarning::Kind kind, std::string text) {
  v1::ChangeWarning* const warning = response->add_warnings();
  warning->set_kind(kind);
  warning->set_text(std::move(text));
  return warning;
}

/// Calls `found`, or fails the call if there is no such topic.
void WithTopic(UnaryCall* call, const std::string& name,
               Callback<std::shared_ptr<const TopicInfo>> found);

/// For what the node asks other nodes in order to answer `call`. It asks with its own rights.
CallScope ScopeOfNode(const UnaryCall& call);

/// The ends of each partition, by its number. They include open transactions. Fails if a leader
/// does not answer. `done` runs on a thread of gRPC.
void ListTopicEnds(UnaryCall* call, const TopicInfo& topic,
                   Callback<Result<std::vector<PartitionEnds>>> done);

inline int64_t OffsetCount(const PartitionEnds& ends) {
  return ends.latest.offset - ends.earliest.offset;
}

}  // namespace jangada::server::grpc_api
