// DescribeCluster, key 60, v0 to v2: the live nodes, and one that takes changes of the cluster
// (each of them does). A node that is not heard from counts as fenced.
#include "server/kafka/access/gate.h"
#include "server/kafka/handlers/cluster_view.h"
#include "server/kafka/handlers/handlers.h"

namespace jangada::server::kafka {

void HandleDescribeCluster(Call<DescribeClusterRequest> call) {
  DescribeClusterResponse response;
  response.endpoint_type = call.request.endpoint_type;
  if (call.request.endpoint_type != kBrokerEndpoints) {
    response.error_code = call.request.endpoint_type == kControllerEndpoints
                              ? Code::kMismatchedEndpointType
                              : Code::kUnsupportedEndpointType;
    response.error_message = "there are no controllers apart from the nodes: ask for brokers";
    return call.Answer(response);
  }
  const ClusterView view(call);
  response.cluster_id = view.metadata().cluster_id.ToString();
  response.controller_id = view.ControllerId();
  for (const NodeEndpoint& node : view.Nodes()) response.brokers.push_back({node, false});
  if (call.request.include_fenced_brokers) {
    for (const NodeEndpoint& node : view.AbsentNodes()) response.brokers.push_back({node, true});
  }
  if (call.request.include_cluster_authorized_operations) {
    response.cluster_authorized_operations = Gate(call).OperationsOn(security::Resource::Cluster());
  }
  call.Answer(response);
}

}  // namespace jangada::server::kafka
