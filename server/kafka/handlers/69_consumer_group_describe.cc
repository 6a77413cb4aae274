// ConsumerGroupDescribe, key 69, v0 and v1, at the coordinator of each group. A classic group is
// GROUP_ID_NOT_FOUND, like one that is not there: tools then ask by key 15.
#include <memory>
#include <utility>

#include "base/latch.h"
#include "server/broker/group_broker.h"
#include "server/kafka/access/gate.h"
#include "server/kafka/handlers/group_codes.h"
#include "server/kafka/handlers/handlers.h"
#include "server/kafka/handlers/once_each.h"

namespace jangada::server::kafka {
namespace {

using DescribedGroups = ConsumerGroupDescribeResponse;

DescribedGroups::Assignment AssignmentOf(std::vector<PartitionsOfTopic> topics) {
  DescribedGroups::Assignment assignment;
  for (PartitionsOfTopic& topic : topics) {
    if (topic.name.empty()) continue;
    assignment.topic_partitions.push_back(
        {topic.id, std::move(topic.name), std::move(topic.partitions)});
  }
  return assignment;
}

DescribedGroups::Member MemberOf(GroupDescription::Member member) {
  DescribedGroups::Member line{.member_id = std::move(member.member_id),
                               .instance_id = std::move(member.instance_id),
                               .rack_id = std::move(member.rack),
                               .member_epoch = member.epoch,
                               .client_id = std::move(member.client_id),
                               .client_host = std::move(member.client_host),
                               .subscribed_topic_names = std::move(member.topics),
                               .assignment = AssignmentOf(std::move(member.assigned)),
                               .target_assignment = AssignmentOf(std::move(member.target)),
                               .member_type = member.type == GroupType::kClassic
                                                  ? DescribedGroups::kClassicMember
                                                  : DescribedGroups::kConsumerMember};
  if (!member.pattern.empty()) line.subscribed_topic_regex = std::move(member.pattern);
  return line;
}

void Take(GroupDescription description, DescribedGroups::Group* group) {
  group->error_code = CodeOf(description.error);
  if (description.error != GroupError::kNone) return;
  if (description.type != GroupType::kConsumer) {
    group->error_code = Code::kGroupIdNotFound;
    group->error_message = description.state == GroupState::kDead
                               ? "There is no such group."
                               : "The group uses the classic protocol.";
    return;
  }
  group->group_state = NameOf(description.state);
  group->group_epoch = description.epoch;
  group->assignment_epoch = description.assignment_epoch;
  group->assignor_name = std::move(description.protocol);
  for (GroupDescription::Member& member : description.members) {
    group->members.push_back(MemberOf(std::move(member)));
  }
}

struct ConsumerGroupDescribeWork {
  explicit ConsumerGroupDescribeWork(Call<ConsumerGroupDescribeRequest> its_call)
      : call(std::move(its_call)) {}
  Call<ConsumerGroupDescribeRequest> call;
  DescribedGroups response;
};

}  // namespace

void HandleConsumerGroupDescribe(Call<ConsumerGroupDescribeRequest> call) {
  OnceEach(call.request.group_ids);
  const Gate gate(call);
  const auto work = std::make_shared<ConsumerGroupDescribeWork>(std::move(call));
  const std::vector<std::string>& names = work->call.request.group_ids;
  work->response.groups.resize(names.size());
  const auto left = std::make_shared<Latch>(static_cast<int>(names.size()) + 1, AnswerOf(work));
  for (size_t i = 0; i < names.size(); ++i) {
    DescribedGroups::Group* group = &work->response.groups[i];
    group->group_id = names[i];
    if (work->call.request.include_authorized_operations) {
      group->authorized_operations = gate.OperationsOn(security::Resource::Group(names[i]));
    }
    work->call.broker().groups().Describe(names[i],
                                          [work, left, group](GroupDescription description) {
                                            Take(std::move(description), group);
                                            left->Done();
                                          });
  }
  left->Done();
}

}  // namespace jangada::server::kafka
