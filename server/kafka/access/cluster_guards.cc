// The guards of requests that need an operation on the cluster.
#include <set>
#include <string>

#include "server/kafka/access/denied.h"
#include "server/kafka/access/guards.h"

namespace jangada::server::kafka {
namespace {

constexpr Code kClusterDenied = Code::kClusterAuthorizationFailed;

/// For responses with one error for the whole request.
template <class Request>
bool GuardWhole(Call<Request>& call, Gate& gate) {
  return gate.AllowsCluster() ||
         Refuse(call, {.error_code = kClusterDenied, .error_message = kDeniedMessage});
}

/// For responses with `count` results in the order of the request.
template <class Request>
bool GuardResults(Call<Request>& call, Gate& gate, size_t count) {
  if (gate.AllowsCluster()) return true;
  typename Request::Response response;
  response.results.assign(count, {.error_code = kClusterDenied, .error_message = kDeniedMessage});
  return Refuse(call, response);
}

/// Stricter than Kafka, which lists every topic to a caller that may describe the cluster.
void HideTopics(auto& topics, const Gate& gate) {
  std::erase_if(topics, [&gate](const auto& topic) {
    return !gate.May(security::Operation::kDescribe, security::Resource::Topic(topic.name));
  });
}

}  // namespace

bool Guard(Call<InitProducerIdRequest>& call, Gate& gate) {
  if (const auto& id = call.request.transactional_id) {
    return gate.AllowsTransactionalId(*id) ||
           Refuse(call, {.error_code = Code::kTransactionalIdAuthorizationFailed});
  }
  return gate.AllowsAnyTopic() || gate.AllowsCluster() ||
         Refuse(call, {.error_code = kClusterDenied});
}

bool Guard(Call<AlterReplicaLogDirsRequest>& call, Gate& gate) {
  if (gate.AllowsCluster()) return true;
  AlterReplicaLogDirsResponse response;
  for (const AlterReplicaLogDirsRequest::Dir& dir : call.request.dirs) {
    response = RefuseAll(std::move(response), dir.topics, kClusterDenied);
  }
  return Refuse(call, response);
}

bool Guard(Call<ListConfigResourcesRequest>& call, Gate& gate) {
  if (!gate.AllowsCluster()) return Refuse(call, {.error_code = kClusterDenied});
  call.BeforeAnswer([gate](const auto&, ListConfigResourcesResponse& response) {
    std::erase_if(response.resources, [&gate](const auto& resource) {
      return resource.type == ListConfigResourcesResponse::kTopic &&
             !gate.Shows(security::Resource::Topic(resource.name));
    });
  });
  return true;
}

bool Guard(Call<DescribeLogDirsRequest>& call, Gate& gate) {
  if (!gate.AllowsCluster()) return Refuse(call, {.error_code = kClusterDenied});
  call.BeforeAnswer([gate](const auto&, DescribeLogDirsResponse& response) {
    for (auto& folder : response.results) HideTopics(folder.topics, gate);
  });
  return true;
}

bool Guard(Call<ElectLeadersRequest>& call, Gate& gate) {
  if (!call.request.topics) {
    call.BeforeAnswer([gate](const auto&, auto& response) { HideTopics(response.topics, gate); });
  }
  if (gate.AllowsCluster()) return true;
  const ElectLeadersResponse response{.error_code = kClusterDenied};
  const auto& topics = call.request.topics;
  return Refuse(call, topics ? RefuseAll(response, *topics, kClusterDenied) : response);
}

bool Guard(Call<AlterPartitionReassignmentsRequest>& call, Gate& gate) {
  if (gate.AllowsCluster()) return true;
  const AlterPartitionReassignmentsResponse response{.error_code = kClusterDenied,
                                                     .error_message = kDeniedMessage};
  return Refuse(call, RefuseAll(response, call.request.topics, kClusterDenied));
}

bool Guard(Call<ListPartitionReassignmentsRequest>& call, Gate& gate) {
  call.BeforeAnswer([gate](const auto&, auto& response) { HideTopics(response.topics, gate); });
  return GuardWhole(call, gate);
}

bool Guard(Call<DescribeQuorumRequest>& call, Gate& gate) { return GuardWhole(call, gate); }

bool Guard(Call<DescribeAclsRequest>& call, Gate& gate) { return GuardWhole(call, gate); }

bool Guard(Call<CreateAclsRequest>& call, Gate& gate) {
  return GuardResults(call, gate, call.request.creations.size());
}

bool Guard(Call<DeleteAclsRequest>& call, Gate& gate) {
  return GuardResults(call, gate, call.request.filters.size());
}

bool Guard(Call<DescribeClientQuotasRequest>& call, Gate& gate) { return GuardWhole(call, gate); }

bool Guard(Call<AlterClientQuotasRequest>& call, Gate& gate) {
  if (gate.AllowsCluster()) return true;
  AlterClientQuotasResponse response;
  for (const auto& asked : call.request.entries) {
    response.entries.push_back({kClusterDenied, kDeniedMessage, asked.entity});
  }
  return Refuse(call, response);
}

bool Guard(Call<DescribeUserScramCredentialsRequest>& call, Gate& gate) {
  return GuardWhole(call, gate);
}

bool Guard(Call<AlterUserScramCredentialsRequest>& call, Gate& gate) {
  if (gate.AllowsCluster()) return true;
  std::set<std::string> users;
  for (const auto& deletion : call.request.deletions) users.insert(deletion.name);
  for (const auto& upsertion : call.request.upsertions) users.insert(upsertion.name);
  AlterUserScramCredentialsResponse response;
  for (const std::string& user : users)
    response.results.push_back({user, kClusterDenied, kDeniedMessage});
  return Refuse(call, response);
}

}  // namespace jangada::server::kafka
