#include "server/kafka/name_topics.h"

#include <map>
#include <string>
#include <utility>
#include <vector>

#include "server/kafka/handlers/once_each.h"

namespace jangada::server::kafka {
namespace {

using Answers = std::vector<OffsetFetchResponse::Topic>;

/// Returns the answers for those that it has taken out.
Answers NameAsked(const TopicIds::Index& index, std::vector<OffsetFetchRequest::Topic>& topics) {
  Answers unknown;
  for (OffsetFetchRequest::Topic& topic : topics) {
    if (const auto found = index.topics.find(topic.id); found != index.topics.end()) {
      topic.name = found->second->name;
    } else {
      unknown.push_back(RefusePartitions<OffsetFetchResponse::Topic>(topic, Code::kUnknownTopicId));
    }
  }
  std::erase_if(topics, [](const auto& topic) { return topic.name.empty(); });
  return unknown;
}

/// A topic that came after `metadata` is left out, as if the request had been answered at once.
void AddIds(const ClusterMetadata& metadata, Answers& topics) {
  for (OffsetFetchResponse::Topic& topic : topics) {
    if (const auto known = metadata.FindTopic(topic.name)) topic.id = known->id;
  }
  std::erase_if(topics, [](const auto& topic) { return topic.id.IsZero(); });
}

}  // namespace

void NameTopics(Call<OffsetFetchRequest>& call) {
  if (call.version() < OffsetFetchRequest::kTopicIdsSince) return;
  OnceEach(call.request.groups, [](const auto& asked) { return asked.group_id; });
  const auto index = call.shared().topic_ids.IndexOf(call.broker().metadata());
  std::map<std::string, Answers> unknown;
  for (OffsetFetchRequest::Group& group : call.request.groups) {
    if (group.topics) unknown[group.group_id] = NameAsked(*index, *group.topics);
  }
  call.BeforeAnswer([index, unknown = std::move(unknown)](const OffsetFetchRequest&,
                                                          OffsetFetchResponse& response) mutable {
    for (OffsetFetchResponse::Group& group : response.groups) {
      AddIds(*index->metadata, group.topics);
      if (group.error_code != Code::kNone) continue;
      for (auto& topic : unknown[group.group_id]) group.topics.push_back(std::move(topic));
    }
  });
}

}  // namespace jangada::server::kafka
