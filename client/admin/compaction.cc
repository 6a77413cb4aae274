// Client::CompactTopic. Blocks; any thread but the client's own.
#include "client/routing/grpc_any_node.h"
#include "jangada/v1/admin.grpc.pb.h"

namespace jangada::client {

Result<std::map<int32_t, int64_t>> Client::CompactTopic(const std::string& topic,
                                                        const std::vector<int32_t>& partitions,
                                                        int64_t timeout_ms) {
  v1::CompactTopicRequest request;
  request.set_topic(topic);
  request.mutable_partitions()->Add(partitions.begin(), partitions.end());
  TRY_ASSIGN(const auto response, CallAnyNode(*this, timeout_ms, CallKind::kChange,
                                              &v1::Admin::Stub::CompactTopic, request));
  std::map<int32_t, int64_t> clean_points;
  for (const auto& one : response.partitions()) clean_points[one.partition()] = one.clean_point();
  return clean_points;
}

}  // namespace jangada::client
