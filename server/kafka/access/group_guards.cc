// The guards of requests about consumer groups and their offsets.
#include <algorithm>
#include <optional>
#include <set>
#include <string>

#include "server/groups/consumer_protocol.h"
#include "server/kafka/access/denied.h"
#include "server/kafka/access/guards.h"
#include "server/kafka/handlers/once_each.h"

namespace jangada::server::kafka {
namespace {

using security::Resource;
constexpr Code kGroupDenied = Code::kGroupAuthorizationFailed;
constexpr int16_t kFirstOffsetFetchWithError = 2;
constexpr int16_t kFirstOffsetFetchOfMany = 8;
constexpr int16_t kFirstFindCoordinatorOfMany = 4;

/// Topics that the caller may not see get an error if it `named` them, and are left out if not.
void HideOffsets(std::vector<OffsetFetchResponse::Topic>& topics, bool named, Gate& gate) {
  if (!named) {
    std::erase_if(topics,
                  [&gate](const auto& topic) { return !gate.Shows(Resource::Topic(topic.name)); });
    return;
  }
  for (OffsetFetchResponse::Topic& topic : topics) {
    if (gate.AllowsTopic(topic.name)) continue;
    for (OffsetFetchResponse::Partition& partition : topic.partitions) {
      partition = {
          .index = partition.index, .metadata = "", .error_code = Code::kTopicAuthorizationFailed};
    }
  }
}

bool GuardOffsetsOfOne(Call<OffsetFetchRequest>& call, Gate& gate) {
  const OffsetFetchRequest& request = call.request;
  if (!gate.AllowsGroup(request.group_id)) {
    if (call.version() >= kFirstOffsetFetchWithError || !request.topics) {
      return Refuse(call, {.error_code = kGroupDenied});
    }
    return Refuse(call, RefuseAll(OffsetFetchResponse(), *request.topics, kGroupDenied));
  }
  call.BeforeAnswer(
      [gate, named = request.topics.has_value()](const auto&, auto& response) mutable {
        HideOffsets(response.topics, named, gate);
      });
  return true;
}

/// Stricter than Kafka. A member that subscribes to an unseen topic looks as during a rebalance.
void HideSubscriptions(DescribeGroupsResponse::Group& group, const Gate& gate) {
  const std::string& type = group.protocol_type;
  if (type != groups::kConsumerProtocolType && type != groups::kGrpcProtocolType) return;
  const auto shown = [&gate](const std::string& topic) {
    return gate.May(security::Operation::kDescribe, Resource::Topic(topic));
  };
  for (DescribeGroupsResponse::Member& member : group.members) {
    const auto topics = groups::SubscribedTopics(member.member_metadata.view());
    if (!topics || std::ranges::all_of(*topics, shown)) continue;
    member.member_metadata = member.member_assignment = Bytes();
  }
}

/// As in Kafka, a group that reads an unseen topic is not shown at all. Stricter than Kafka, unseen
/// topics that members merely subscribe to are left out.
void HideTopics(ConsumerGroupDescribeResponse::Group& group, const Gate& gate) {
  const auto hidden = [&gate](const std::string& topic) {
    return !gate.Shows(Resource::Topic(topic));
  };
  const auto names_hidden = [&hidden](const ConsumerGroupDescribeResponse::Assignment& assignment) {
    return std::ranges::any_of(assignment.topic_partitions, hidden,
                               &ConsumerGroupDescribeResponse::Topic::topic_name);
  };
  for (ConsumerGroupDescribeResponse::Member& member : group.members) {
    std::erase_if(member.subscribed_topic_names, hidden);
    if (!names_hidden(member.assignment) && !names_hidden(member.target_assignment)) continue;
    group = {.error_code = Code::kTopicAuthorizationFailed,
             .error_message = "The group reads a topic that no ACL lets you describe.",
             .group_id = group.group_id};
    return;
  }
}

/// For a list of groups' names.
template <class Request, class Response, class Answer>
bool GuardGroups(Call<Request>& call, Gate& gate, std::vector<std::string>& names,
                 std::vector<Answer> Response::* answers) {
  RemoveDenied(call, names, answers, [&gate](const std::string& name) -> std::optional<Answer> {
    if (gate.AllowsGroup(name)) return std::nullopt;
    Answer answer{.group_id = name};
    answer.error_code = kGroupDenied;
    return answer;
  });
  return true;
}

}  // namespace

bool Guard(Call<OffsetCommitRequest>& call, Gate& gate) {
  if (!gate.AllowsGroup(call.request.group_id)) {
    return Refuse(call, RefuseAll(OffsetCommitResponse(), call.request.topics, kGroupDenied));
  }
  RemoveDeniedTopics(call, gate);
  return !call.request.topics.empty() || Refuse(call, {});
}

bool Guard(Call<OffsetFetchRequest>& call, Gate& gate) {
  if (call.version() < kFirstOffsetFetchOfMany) return GuardOffsetsOfOne(call, gate);
  using Answer = OffsetFetchResponse::Group;
  // A group that is asked for twice, with and without topics, must not count as both.
  OnceEach(call.request.groups, [](const auto& asked) { return asked.group_id; });
  std::set<std::string> with_topics;
  const auto refusal_of = [&](const OffsetFetchRequest::Group& asked) -> std::optional<Answer> {
    if (asked.topics) with_topics.insert(asked.group_id);
    if (gate.AllowsGroup(asked.group_id)) return std::nullopt;
    return Answer{.group_id = asked.group_id, .error_code = kGroupDenied};
  };
  RemoveDenied(call, call.request.groups, &OffsetFetchResponse::groups, refusal_of);
  call.BeforeAnswer([gate, named = std::move(with_topics)](const auto&, auto& response) mutable {
    for (Answer& group : response.groups) {
      HideOffsets(group.topics, named.contains(group.group_id), gate);
    }
  });
  return true;
}

bool Guard(Call<FindCoordinatorRequest>& call, Gate& gate) {
  using Answer = FindCoordinatorResponse::Coordinator;
  const bool transaction = call.request.key_type == FindCoordinatorRequest::kTransactionalId;
  const Code code = transaction ? Code::kTransactionalIdAuthorizationFailed : kGroupDenied;
  const auto refusal_of = [&](const std::string& key) -> std::optional<Answer> {
    if (transaction ? gate.AllowsTransactionalId(key) : gate.AllowsGroup(key)) return std::nullopt;
    return Answer{.key = key, .error_code = code};
  };
  if (call.version() < kFirstFindCoordinatorOfMany) {
    return !refusal_of(call.request.key) || Refuse(call, {.error_code = code});
  }
  RemoveDenied(call, call.request.coordinator_keys, &FindCoordinatorResponse::coordinators,
               refusal_of);
  return true;
}

bool Guard(Call<JoinGroupRequest>& call, Gate& gate) {
  return gate.AllowsGroup(call.request.group_id) || Refuse(call, {.error_code = kGroupDenied});
}

bool Guard(Call<HeartbeatRequest>& call, Gate& gate) {
  return gate.AllowsGroup(call.request.group_id) || Refuse(call, {.error_code = kGroupDenied});
}

bool Guard(Call<LeaveGroupRequest>& call, Gate& gate) {
  return gate.AllowsGroup(call.request.group_id) || Refuse(call, {.error_code = kGroupDenied});
}

bool Guard(Call<SyncGroupRequest>& call, Gate& gate) {
  return gate.AllowsGroup(call.request.group_id) || Refuse(call, {.error_code = kGroupDenied});
}

/// The topics of a pattern are chosen by the coordinator, with the member's rights.
bool Guard(Call<ConsumerGroupHeartbeatRequest>& call, Gate& gate) {
  if (!gate.AllowsGroup(call.request.group_id)) {
    return Refuse(call, {.error_code = kGroupDenied, .error_message = kDeniedMessage});
  }
  const auto& topics = call.request.subscribed_topic_names;
  const auto allowed = [&gate](const std::string& topic) { return gate.AllowsTopic(topic); };
  if (call.request.member_epoch < 0 || !topics || std::ranges::all_of(*topics, allowed))
    return true;
  return Refuse(call,
                {.error_code = Code::kTopicAuthorizationFailed, .error_message = kDeniedMessage});
}

bool Guard(Call<ConsumerGroupDescribeRequest>& call, Gate& gate) {
  call.BeforeAnswer([gate](const auto&, ConsumerGroupDescribeResponse& response) {
    for (auto& group : response.groups) HideTopics(group, gate);
  });
  return GuardGroups(call, gate, call.request.group_ids, &ConsumerGroupDescribeResponse::groups);
}

bool Guard(Call<DescribeGroupsRequest>& call, Gate& gate) {
  call.BeforeAnswer([gate](const DescribeGroupsRequest&, DescribeGroupsResponse& response) {
    for (auto& group : response.groups) HideSubscriptions(group, gate);
  });
  return GuardGroups(call, gate, call.request.groups, &DescribeGroupsResponse::groups);
}

bool Guard(Call<DeleteGroupsRequest>& call, Gate& gate) {
  return GuardGroups(call, gate, call.request.groups_names, &DeleteGroupsResponse::results);
}

bool Guard(Call<ListGroupsRequest>& call, Gate& gate) {
  call.BeforeAnswer([gate](const ListGroupsRequest&, ListGroupsResponse& response) {
    std::erase_if(response.groups, [&gate](const auto& group) {
      return !gate.Shows(Resource::Group(group.group_id));
    });
  });
  return true;
}

bool Guard(Call<OffsetDeleteRequest>& call, Gate& gate) {
  if (!gate.AllowsGroup(call.request.group_id)) return Refuse(call, {.error_code = kGroupDenied});
  RemoveDeniedTopics(call, gate);
  return true;
}

}  // namespace jangada::server::kafka
