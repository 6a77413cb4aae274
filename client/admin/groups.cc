// The calls of Client about consumer groups (group.proto).
#include "client/routing/ask.h"
#include "client/wire/conversions.h"
#include "jangada/client.h"

namespace jangada::client {

Result<GroupListView> Client::ListGroups(int64_t timeout_ms) {
  TRY_ASSIGN(const auto response, Ask<v1::ListGroupsResponse>(*core_, CallKind::kList, timeout_ms,
                                                              v1::ListGroupsRequest()));
  return ToView(response);
}

Result<GroupView> Client::DescribeGroup(std::string group, int64_t timeout_ms) {
  v1::DescribeGroupRequest request;
  request.set_group(group);
  TRY_ASSIGN(const auto response,
             Ask<v1::DescribeGroupResponse>(*core_, CallKind::kSlow, timeout_ms, request));
  return ToView(group, response);
}

Status Client::DeleteGroup(std::string group, int64_t timeout_ms) {
  v1::DeleteGroupRequest request;
  request.set_group(group);
  const auto reply = Ask<v1::DeleteGroupResponse>(*core_, CallKind::kChange, timeout_ms, request);
  return FollowsLostAnswer(reply, ErrorCode::kNotFound) ? Status() : reply.status();
}

Status Client::CommitOffsets(std::string group, std::vector<GroupOffset> offsets,
                             int64_t timeout_ms) {
  v1::CommitOffsetsRequest request;
  request.set_group(group);
  for (const GroupOffset& offset : offsets) *request.add_offsets() = ToProto(offset);
  const auto try_at = [&](const CallTarget& target) {
    return FirstFailure(core_->channels.Call<v1::CommitOffsetsResponse>(target, request));
  };
  return AskWith<Nothing>(*core_, CallKind::kChange, timeout_ms, try_at).status();
}

Result<std::map<TopicPartition, int64_t>> Client::CommittedOffsets(const std::string& group,
                                                                   int64_t timeout_ms) {
  v1::FetchOffsetsRequest request;
  request.set_group(group);
  TRY_ASSIGN(const auto response,
             Ask<v1::FetchOffsetsResponse>(*core_, CallKind::kSlow, timeout_ms, request));
  std::map<TopicPartition, int64_t> committed;
  for (const v1::GroupOffset& one : response.offsets()) {
    if (one.offset() >= 0) committed[{one.topic(), one.partition()}] = one.offset();
  }
  return committed;
}

}  // namespace jangada::client
