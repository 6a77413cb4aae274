// The guards of requests about share groups. ShareFetch and ShareAcknowledge have none: a session
// names its topics once, so their handlers check them.
#include <algorithm>
#include <optional>

#include "server/kafka/access/denied.h"
#include "server/kafka/access/guards.h"

namespace jangada::server::kafka {
namespace {

template <class Request>
bool RefuseShareGroup(Call<Request>& call) {
  return Refuse(call,
                {.error_code = Code::kGroupAuthorizationFailed, .error_message = kDeniedMessage});
}

template <class Group>
std::optional<Group> RefusalOfShareGroup(const std::string& name, Gate& gate) {
  if (gate.AllowsGroup(name)) return std::nullopt;
  Group group;
  group.group_id = name;
  group.error_code = Code::kGroupAuthorizationFailed;
  return group;
}

}  // namespace

bool Guard(Call<ShareGroupHeartbeatRequest>& call, Gate& gate) {
  if (!gate.AllowsGroup(call.request.group_id)) return RefuseShareGroup(call);
  const auto& topics = call.request.subscribed_topics;
  const auto allowed = [&gate](const std::string& topic) { return gate.AllowsTopic(topic); };
  if (call.request.member_epoch < 0 || !topics || std::ranges::all_of(*topics, allowed))
    return true;
  return Refuse(call,
                {.error_code = Code::kTopicAuthorizationFailed, .error_message = kDeniedMessage});
}

bool Guard(Call<ShareGroupDescribeRequest>& call, Gate& gate) {
  using Response = ShareGroupDescribeResponse;
  RemoveDenied(call, call.request.group_ids, &Response::groups, [&gate](const std::string& name) {
    return RefusalOfShareGroup<Response::Group>(name, gate);
  });
  return true;
}

bool Guard(Call<DescribeShareGroupOffsetsRequest>& call, Gate& gate) {
  using Response = DescribeShareGroupOffsetsResponse;
  RemoveDenied(call, call.request.groups, &Response::groups, [&gate](const auto& asked) {
    return RefusalOfShareGroup<Response::Group>(asked.group_id, gate);
  });
  return true;
}

bool Guard(Call<AlterShareGroupOffsetsRequest>& call, Gate& gate) {
  if (!gate.AllowsGroup(call.request.group_id)) return RefuseShareGroup(call);
  RemoveDeniedTopics(call, gate);
  return true;
}

bool Guard(Call<DeleteShareGroupOffsetsRequest>& call, Gate& gate) {
  using Response = DeleteShareGroupOffsetsResponse;
  if (!gate.AllowsGroup(call.request.group_id)) return RefuseShareGroup(call);
  const auto refusal_of = [&gate](const auto& topic) -> std::optional<Response::Topic> {
    if (gate.AllowsTopic(topic.name)) return std::nullopt;
    return Response::Topic{topic.name, {}, Code::kTopicAuthorizationFailed, kDeniedMessage};
  };
  RemoveDenied(call, call.request.topics, &Response::topics, refusal_of);
  return true;
}

}  // namespace jangada::server::kafka
