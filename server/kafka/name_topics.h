// NameTopics: for requests whose newer versions have topics' ids in the place of their names, from
// Request::kTopicIdsSince on. It runs before the guard, so that guard and handler go by names in
// every version; they copy each id into the response. On the connection's thread.
#pragma once

#include <optional>

#include "server/kafka/access/denied.h"
#include "server/kafka/call.h"
#include "server/kafka/protocol/messages/08_offset_commit.h"
#include "server/kafka/protocol/messages/09_offset_fetch.h"

namespace jangada::server::kafka {

Code CodeOfUnknownId(const auto& /*request*/) { return Code::kUnknownTopicId; }
/// Java's consumer commits before it gives up the partitions of a deleted topic. After
/// UNKNOWN_TOPIC_ID it repeats that until max.poll.interval.ms is over, and holds up its group.
inline Code CodeOfUnknownId(const OffsetCommitRequest& request) {
  return request.member_id.empty() ? Code::kUnknownTopicId : Code::kUnknownTopicOrPartition;
}

/// Takes topics with unknown ids out of the request, and has CodeOfUnknownId answered for them.
template <class Request>
void NameTopics(Call<Request>& call) {
  using Response = typename Request::Response;
  using Answer = typename Response::Topic;
  if (call.version() < Request::kTopicIdsSince) return;
  const auto index = call.shared().topic_ids.IndexOf(call.broker().metadata());
  for (auto& topic : call.request.topics) {
    const auto found = index->topics.find(topic.id);
    if (found != index->topics.end()) topic.name = found->second->name;
  }
  const Code unknown = CodeOfUnknownId(call.request);
  const auto refusal_of = [unknown](const auto& topic) -> std::optional<Answer> {
    if (!topic.name.empty()) return std::nullopt;
    return RefusePartitions<Answer>(topic, unknown);
  };
  RemoveDenied(call, call.request.topics, &Response::topics, refusal_of);
}

/// The same for each of its groups. It also puts the ids into the response, which may have topics
/// that were not asked for.
void NameTopics(Call<OffsetFetchRequest>& call);

}  // namespace jangada::server::kafka
