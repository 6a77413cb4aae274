// DescribeGroups, key 15, v0 to v6, at the coordinator of each group. A group that is not there is
// described as "Dead"; from version 6 on with GROUP_ID_NOT_FOUND. One that the server assigns
// is described as if it were classic, for tools that do not know key 69.
#include <memory>

#include "base/latch.h"
#include "server/groups/consumer_protocol.h"
#include "server/kafka/access/gate.h"
#include "server/kafka/handlers/group_codes.h"
#include "server/kafka/handlers/handlers.h"
#include "server/kafka/handlers/once_each.h"

namespace jangada::server::kafka {
namespace {

constexpr int16_t kFirstWithNotFound = 6;

void Take(GroupDescription description, int16_t version, DescribeGroupsResponse::Group* group) {
  group->error_code = CodeOf(description.error);
  if (description.error != GroupError::kNone) return;
  group->group_state = NameOf(ClassicStateOf(description.state));
  if (description.state == GroupState::kDead && version >= kFirstWithNotFound) {
    group->error_code = Code::kGroupIdNotFound;
    group->error_message = "there is no such group";
  }
  group->protocol_type = groups::ShownProtocolType(description.type, description.protocol_type);
  group->protocol_data = std::move(description.protocol);
  for (GroupDescription::Member& member : description.members) {
    group->members.push_back({.member_id = std::move(member.member_id),
                              .group_instance_id = std::move(member.instance_id),
                              .client_id = std::move(member.client_id),
                              .client_host = std::move(member.client_host),
                              .member_metadata = Bytes(std::move(member.metadata)),
                              .member_assignment = Bytes(std::move(member.assignment))});
  }
}

struct DescribeGroupsWork {
  explicit DescribeGroupsWork(Call<DescribeGroupsRequest> its_call) : call(std::move(its_call)) {}
  Call<DescribeGroupsRequest> call;
  DescribeGroupsResponse response;
};

}  // namespace

void HandleDescribeGroups(Call<DescribeGroupsRequest> call) {
  OnceEach(call.request.groups);
  const Gate gate(call);
  const auto work = std::make_shared<DescribeGroupsWork>(std::move(call));
  const std::vector<std::string>& names = work->call.request.groups;
  work->response.groups.resize(names.size());
  const auto left = std::make_shared<Latch>(static_cast<int>(names.size()) + 1, AnswerOf(work));
  for (size_t i = 0; i < names.size(); ++i) {
    DescribeGroupsResponse::Group* group = &work->response.groups[i];
    group->group_id = names[i];
    if (work->call.request.include_authorized_operations) {
      group->authorized_operations = gate.OperationsOn(security::Resource::Group(names[i]));
    }
    work->call.broker().groups().Describe(
        names[i], [work, left, group](GroupDescription description) {
          Take(std::move(description), work->call.version(), group);
          left->Done();
        });
  }
  left->Done();
}

}  // namespace jangada::server::kafka
