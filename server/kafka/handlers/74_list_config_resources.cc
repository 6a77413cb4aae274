// ListConfigResources, key 74, v0 and v1: the topics, the nodes, and the queues that have settings.
// Clients' metrics have none here, so their list is empty; v0 asks only for that.
#include <algorithm>
#include <array>
#include <string>

#include "server/cluster/queue_set.h"
#include "server/kafka/handlers/handlers.h"

namespace jangada::server::kafka {

void HandleListConfigResources(Call<ListConfigResourcesRequest> call) {
  using Response = ListConfigResourcesResponse;
  if (call.version() == 0) return call.Answer({});
  const std::vector<int8_t>& types = call.request.types;
  const auto is_known = [](int8_t type) {
    constexpr std::array kKnown = {Response::kTopic, Response::kBroker, Response::kBrokerLogger,
                                   Response::kClientMetrics, Response::kGroup};
    return std::ranges::count(kKnown, type) > 0;
  };
  if (!std::ranges::all_of(types, is_known)) {
    return call.Answer({.error_code = Code::kUnsupportedVersion});
  }
  const auto is_asked = [&types](int8_t type) {
    return types.empty() || std::ranges::count(types, type) > 0;
  };
  const ClusterMetadataPtr metadata = call.broker().metadata();
  Response response;
  if (is_asked(Response::kTopic)) {
    for (const auto& [name, topic] : metadata->topics) {
      response.resources.push_back({name, Response::kTopic});
    }
  }
  if (is_asked(Response::kGroup) && metadata->queues != nullptr) {
    for (const auto& [name, queue] : metadata->queues->by_name) {
      if (!queue->configs.empty()) response.resources.push_back({name, Response::kGroup});
    }
  }
  for (const int8_t type : {Response::kBroker, Response::kBrokerLogger}) {
    if (!is_asked(type)) continue;
    for (const auto& [id, node] : metadata->nodes) {
      response.resources.push_back({std::to_string(id.value()), type});
    }
  }
  call.Answer(response);
}

}  // namespace jangada::server::kafka
