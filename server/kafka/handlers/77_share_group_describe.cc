// ShareGroupDescribe, key 77, v1, at any node: the workers of queues, those of the gRPC API
// included. Their topics are named only to a caller that may describe them.
#include <algorithm>
#include <utility>

#include "server/kafka/access/gate.h"
#include "server/kafka/handlers/handlers.h"
#include "server/kafka/handlers/once_each.h"
#include "server/kafka/handlers/share_groups.h"

namespace jangada::server::kafka {
namespace {

using DescribedShareGroup = ShareGroupDescribeResponse::Group;

void AddShareMember(const QueueMember& member, const Gate& gate, DescribedShareGroup& group) {
  ShareGroupDescribeResponse::Member& out = group.members.emplace_back();
  out.member_id = member.id;
  out.member_epoch = member.epoch;
  out.client_id = member.client_id;
  out.client_host = member.client_host;
  for (const AssignedPartitions& topic : member.assignment) {
    if (!gate.Shows(security::Resource::Topic(topic.topic))) continue;
    out.subscribed_topic_names.push_back(topic.topic);
    out.assignment.topic_partitions.push_back({topic.topic_id, topic.topic, topic.partitions});
  }
  group.assignment_epoch = group.group_epoch = std::max(group.group_epoch, member.epoch);
}

}  // namespace

void HandleShareGroupDescribe(Call<ShareGroupDescribeRequest> call) {
  OnceEach(call.request.group_ids, [](const std::string& name) { return name; });
  auto answer = [gate = Gate(call)](Call<ShareGroupDescribeRequest>& asked,
                                    const QueueSurveys& surveys) {
    ShareGroupDescribeResponse response;
    for (const std::string& name : asked.request.group_ids) {
      DescribedShareGroup& group = response.groups.emplace_back();
      group.group_id = name;
      const auto found = surveys.find(name);
      if (found == surveys.end()) {
        group.error_code = Code::kGroupIdNotFound;
        group.error_message = "Group " + name + " not found.";
        continue;
      }
      if (!found->second.member_counts.contains(name)) {
        group.error_code = Code::kCoordinatorNotAvailable;
        continue;
      }
      group.group_state = ShareGroupState(found->second.members.size());
      group.assignor_name = "simple";
      for (const QueueMember& member : found->second.members) AddShareMember(member, gate, group);
      if (!asked.request.include_authorized_operations) continue;
      group.authorized_operations = gate.OperationsOn(security::Resource::Group(name));
    }
    asked.Answer(response);
  };
  Broker& broker = call.broker();
  std::vector<std::string> names = call.request.group_ids;
  SurveyEach(broker, std::move(names), ContinueWith<QueueSurveys>(std::move(call), answer));
}

}  // namespace jangada::server::kafka
