// Conversions between the messages of the gRPC API and the public values of the library. Pure.
#pragma once

#include <string>
#include <vector>

#include "client/wire/wire.h"
#include "jangada/group.h"
#include "jangada/v1/admin.pb.h"
#include "jangada/v1/group.pb.h"
#include "jangada/v1/log.pb.h"

namespace jangada::client {

v1::Isolation ToProto(Isolation isolation);
v1::GroupOffset ToProto(const GroupOffset& offset);
v1::ListOffsetsRequest ToRequest(const std::vector<OffsetQuery>& queries, Isolation isolation);

GroupOffset FromProto(const v1::GroupOffset& offset);
Reply<std::vector<Reply<OffsetAnswer>>> ToOffsets(const v1::ListOffsetsResponse& response,
                                                  size_t queries);
/// The failure of one partition counts as that of the whole.
Reply<Nothing> FirstFailure(const Reply<v1::CommitOffsetsResponse>& reply);

ClusterView ToView(const v1::DescribeClusterResponse& response);
TopicsView ToView(const v1::DescribeTopicsResponse& response);
PartitionStateView ToView(const v1::PartitionState& state);
ConfigView ToView(const v1::DescribeConfigResponse& response);
/// Takes the batches out of the response.
Fetched ToFetched(v1::FetchResponse& response);
GroupListView ToView(const v1::ListGroupsResponse& response);
GroupView ToView(const std::string& group, const v1::DescribeGroupResponse& response);

}  // namespace jangada::client
