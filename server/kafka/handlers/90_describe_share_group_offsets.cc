// DescribeShareGroupOffsets, key 90, v0 and v1, at any node: the first unfinished offset of each
// partition, and from v1 on how many records are unfinished. Both are -1 where the queue does not
// read the partition, or its leader has not answered. A mirror may also ask how many records are
// dead (kDeadRecordsTag).
#include <algorithm>
#include <utility>

#include "server/kafka/access/denied.h"
#include "server/kafka/handlers/handlers.h"
#include "server/kafka/handlers/once_each.h"
#include "server/kafka/handlers/share_groups.h"

namespace jangada::server::kafka {
namespace {

using ShareOffsets = DescribeShareGroupOffsetsResponse;

std::vector<TopicIndexes> ShownPartitions(const QueueSurvey& survey, const Gate& gate) {
  std::vector<TopicIndexes> topics;
  for (const QueueBacklog& one : survey.backlogs) {
    if (topics.empty() || topics.back().name != one.topic) topics.push_back({one.topic, {}});
    topics.back().partitions.push_back(one.partition);
  }
  std::erase_if(topics, [&gate](const TopicIndexes& topic) {
    return !gate.Shows(security::Resource::Topic(topic.name));
  });
  return topics;
}

ShareOffsets::Topic ShareOffsetsOf(const TopicIndexes& asked, const QueueSurvey& survey,
                                   bool counts_dead, const Broker& broker, Gate& gate) {
  if (!gate.AllowsTopic(asked.name)) {
    return RefusePartitions<ShareOffsets::Topic>(asked, Code::kTopicAuthorizationFailed);
  }
  const auto known = broker.metadata()->FindTopic(asked.name);
  ShareOffsets::Topic topic{.name = asked.name, .id = known == nullptr ? Uuid() : known->id};
  const auto place = [](const QueueBacklog& one) { return std::tie(one.topic, one.partition); };
  for (const int32_t index : asked.partitions) {
    ShareOffsets::Partition& partition = topic.partitions.emplace_back();
    partition.index = index;
    const auto wanted = std::tie(asked.name, index);
    const auto found = std::ranges::lower_bound(survey.backlogs, wanted, {}, place);
    if (found == survey.backlogs.end() || place(*found) != wanted) continue;
    partition.start_offset = found->start_offset;
    partition.lag = found->unfinished();
    if (counts_dead) partition.dead = found->dead;
    partition.leader_epoch =
        broker.KnownLeaderOf({asked.name, index}).value_or(KnownLeader()).epoch;
  }
  return topic;
}

}  // namespace

void HandleDescribeShareGroupOffsets(Call<DescribeShareGroupOffsetsRequest> call) {
  OnceEach(call.request.groups, [](const auto& group) { return group.group_id; });
  std::vector<std::string> names;
  for (const auto& group : call.request.groups) names.push_back(group.group_id);
  auto answer = [gate = Gate(call)](Call<DescribeShareGroupOffsetsRequest>& asked,
                                    QueueSurveys surveys) mutable {
    ShareOffsets response;
    const bool counts_dead = asked.request.counts_dead.value_or(false);
    for (const auto& wanted : asked.request.groups) {
      const QueueSurvey& survey = surveys[wanted.group_id];
      ShareOffsets::Group& group = response.groups.emplace_back();
      group.group_id = wanted.group_id;
      for (const TopicIndexes& topic : wanted.topics.value_or(ShownPartitions(survey, gate))) {
        group.topics.push_back(ShareOffsetsOf(topic, survey, counts_dead, asked.broker(), gate));
      }
    }
    asked.Answer(response);
  };
  Broker& broker = call.broker();
  SurveyEach(broker, std::move(names), ContinueWith<QueueSurveys>(std::move(call), answer));
}

}  // namespace jangada::server::kafka
