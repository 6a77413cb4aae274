// Admin.CompactTopic: has the controller start the topic's compaction where it awaits that, then
// asks the leaders of its partitions, all at once.
#include <algorithm>
#include <memory>
#include <numeric>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/latch.h"
#include "server/cluster/topic_config.h"
#include "server/grpc/admin/admin_service.h"
#include "server/grpc/call/unary_call.h"

namespace jangada::server::grpc_api {
namespace {

/// Ascending, and not empty.
Result<std::vector<int32_t>> PartitionsToCompact(const v1::CompactTopicRequest& request,
                                                 const ClusterMetadata& metadata) {
  TRY(CheckTopicName(request.topic()));
  const auto topic = metadata.FindTopic(request.topic());
  if (topic == nullptr) {
    return Error{ErrorCode::kUnknownTopic, "There is no topic \"" + request.topic() + "\"."};
  }
  std::vector<int32_t> partitions(request.partitions().begin(), request.partitions().end());
  if (partitions.empty()) {
    partitions.resize(topic->partitions.size());
    std::iota(partitions.begin(), partitions.end(), 0);
  }
  std::ranges::sort(partitions);
  partitions.erase(std::ranges::unique(partitions).begin(), partitions.end());
  for (const int32_t partition : partitions) {
    if (partition >= 0 && partition < std::ssize(topic->partitions)) continue;
    return Error{ErrorCode::kUnknownTopic, "Topic \"" + request.topic() + "\" has no partition " +
                                               std::to_string(partition) + "."};
  }
  return partitions;
}

/// A partition without a leader fails the call, but only after all others were asked.
void AskLeaders(UnaryCall* call, const std::string& topic, const std::vector<int32_t>& partitions,
                v1::CompactTopicResponse* response) {
  const auto errors = std::make_shared<std::vector<std::optional<Error>>>(partitions.size());
  const auto conclude = [call, topic, partitions, errors] {
    for (size_t i = 0; i < partitions.size(); ++i) {
      const std::optional<Error>& error = (*errors)[i];
      if (error) return call->Fail(*error, {topic, partitions[i]});
    }
    call->Answer();
  };
  // One more than there are answers, so that the call outlives the loop.
  const auto latch = std::make_shared<Latch>(static_cast<int>(partitions.size()) + 1, conclude);
  for (size_t i = 0; i < partitions.size(); ++i) {
    v1::CompactTopicResponse::Partition* const answer = response->add_partitions();
    answer->set_partition(partitions[i]);
    call->forwarding().Compact({topic, partitions[i]}, call->scope(),
                               [answer, errors, i, latch](const Result<int64_t>& point) {
                                 if (point.ok()) {
                                   answer->set_clean_point(*point);
                                 } else {
                                   (*errors)[i] = point.error();
                                 }
                                 latch->Done();
                               });
  }
  latch->Done();
}

}  // namespace

void ServeCompactTopic(UnaryCall* call, const v1::CompactTopicRequest* request,
                       v1::CompactTopicResponse* response) {
  const auto partitions = std::make_shared<std::vector<int32_t>>();
  const auto look_up = [request, partitions](const ClusterMetadata& metadata) -> Result<size_t> {
    TRY_ASSIGN(*partitions, PartitionsToCompact(*request, metadata));
    return partitions->size();
  };
  const auto started = [call, topic = request->topic(), partitions, response](const Status& done) {
    done.ok() ? AskLeaders(call, topic, *partitions, response) : call->Fail(done.error());
  };
  call->forwarding().Resolve<size_t>(call->scope(), look_up,
                                     [call, request, started](const Result<size_t>& found) {
                                       if (!found.ok()) return call->Fail(found.error());
                                       call->broker().StartCompaction(request->topic(), started);
                                     });
}

}  // namespace jangada::server::grpc_api
