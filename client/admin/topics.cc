// The calls of Client about topics and their partitions (admin.proto).
#include <algorithm>
#include <numeric>

#include "client/routing/ask.h"
#include "client/wire/conversions.h"
#include "jangada/client.h"

namespace jangada::client {
namespace {

/// A node answers ten times as many in one call.
constexpr ptrdiff_t kQueriesAtOnce = 1000;
// The longest waits that nodes take (admin.proto).
constexpr int64_t kMostCreateMs = 120'000;
constexpr int64_t kMostDescribeWaitMs = 60'000;

/// A wait that the node ends by itself, with an answer, before our deadline cuts it off.
int32_t WithinDeadline(int64_t timeout_ms, int64_t most_ms) {
  return static_cast<int32_t>(std::clamp<int64_t>(timeout_ms / 10 * 9, 1, most_ms));
}

template <class Request>
Request RequestAbout(const TopicPartition& where) {
  Request request;
  request.set_topic(where.topic);
  request.set_partition(where.partition);
  return request;
}

/// Only the queries that failed are repeated: a partition without a leader must not make the others
/// name a later end.
Reply<std::vector<OffsetAnswer>> AskOffsets(Core& core, const std::vector<OffsetQuery>& queries,
                                            int64_t timeout_ms) {
  using Answers = std::vector<OffsetAnswer>;
  Answers answers(queries.size());
  std::vector<size_t> open(queries.size());
  std::iota(open.begin(), open.end(), 0);
  return AskWith<Answers>(
      core, CallKind::kQuick, timeout_ms, [&](const CallTarget& target) -> Reply<Answers> {
        std::vector<OffsetQuery> asked;
        for (const size_t i : open) asked.push_back(queries[i]);
        const auto reply = core.channels.Call<v1::ListOffsetsResponse>(
            target, ToRequest(asked, Isolation::kReadUncommitted));
        const auto each = reply.ok() ? ToOffsets(reply.value(), asked.size()) : reply.failure();
        if (!each.ok()) return each.failure();
        std::optional<Failure> failure;
        auto answer = each.value().begin();
        for (const size_t i : std::exchange(open, {})) {
          if (answer->ok()) {
            answers[i] = answer->value();
          } else {
            open.push_back(i);
            if (!failure) failure = answer->failure();
          }
          ++answer;
        }
        if (failure) return *failure;
        return answers;
      });
}

/// Completes a change whose answer was lost: returns the topic's id once every partition is led.
Result<std::string> AwaitTopic(Client& client, const std::string& name, const TimeLeft& left) {
  TRY_ASSIGN(const TopicsView view, client.DescribeTopics({name}, left.ms()));
  // Each call waits for the leaders that are missing, so this is no busy loop.
  while (!left.over()) {
    TRY_ASSIGN(const auto partitions, client.DescribePartitions({name}, left.ms()));
    const bool all_led = std::ranges::all_of(partitions, &PartitionStateView::from_leader);
    if (all_led && !view.topics.empty()) return view.topics.front().id;
  }
  return Error{ErrorCode::kTimeout,
               "topic '" + name + "' is there, but not all of its partitions have a leader yet"};
}

}  // namespace

// ---- topics ----

Result<std::string> Client::CreateTopic(NewTopic topic, int64_t timeout_ms) {
  const TimeLeft left(*core_, timeout_ms);
  v1::CreateTopicRequest request;
  request.set_name(topic.name);
  request.set_partitions(topic.partitions);
  request.set_replication_factor(topic.replication_factor);
  request.mutable_configs()->insert(topic.configs.begin(), topic.configs.end());
  for (const std::vector<int32_t>& nodes : topic.assignment) {
    request.add_assignment()->mutable_node_ids()->Add(nodes.begin(), nodes.end());
  }
  request.set_validate_only(topic.validate_only);
  const auto reply = AskWith<v1::CreateTopicResponse>(
      *core_, CallKind::kChange, timeout_ms, [&](const CallTarget& target) {
        request.set_timeout_ms(WithinDeadline(target.timeout_ms, kMostCreateMs));
        return core_->channels.Call<v1::CreateTopicResponse>(target, request);
      });
  if (reply.ok()) return reply.value().topic_id();
  if (!FollowsLostAnswer(reply, ErrorCode::kAlreadyExists)) return reply.error();
  return AwaitTopic(*this, topic.name, left);
}

Status Client::DeleteTopic(std::string name, int64_t timeout_ms) {
  v1::DeleteTopicRequest request;
  request.set_name(name);
  const auto reply = Ask<v1::DeleteTopicResponse>(*core_, CallKind::kChange, timeout_ms, request);
  return FollowsLostAnswer(reply, ErrorCode::kUnknownTopic) ? Status() : reply.status();
}

Result<std::vector<TopicEntry>> Client::ListTopics(int64_t timeout_ms) {
  TRY_ASSIGN(const auto response, Ask<v1::ListTopicsResponse>(*core_, CallKind::kList, timeout_ms,
                                                              v1::ListTopicsRequest()));
  std::vector<TopicEntry> topics;
  for (const auto& one : response.topics()) {
    topics.push_back({one.name(), one.topic_id(), one.partitions(), one.replication_factor()});
  }
  return topics;
}

Result<TopicsView> Client::DescribeTopics(std::vector<std::string> names, int64_t timeout_ms) {
  v1::DescribeTopicsRequest request;
  for (const std::string& name : names) request.add_names(name);
  TRY_ASSIGN(const auto response,
             Ask<v1::DescribeTopicsResponse>(*core_, CallKind::kQuick, timeout_ms, request));
  return ToView(response);
}

Status Client::AlterTopicConfigs(std::string topic, ConfigChanges changes, int64_t timeout_ms) {
  v1::AlterTopicConfigsRequest request;
  request.set_topic(topic);
  request.mutable_set()->insert(changes.set.begin(), changes.set.end());
  for (const std::string& key : changes.reset) request.add_reset(key);
  return Ask<v1::AlterTopicConfigsResponse>(*core_, CallKind::kChange, timeout_ms, request)
      .status();
}

Status Client::CreatePartitions(std::string topic, int32_t total, int64_t timeout_ms) {
  const TimeLeft left(*core_, timeout_ms);
  v1::CreatePartitionsRequest request;
  request.set_topic(topic);
  request.set_total(total);
  const auto reply =
      Ask<v1::CreatePartitionsResponse>(*core_, CallKind::kChange, timeout_ms, request);
  if (!FollowsLostAnswer(reply, ErrorCode::kInvalidArgument)) return reply.status();
  // "The new number must be greater": perhaps because an earlier try made it so.
  TRY_ASSIGN(const TopicsView view, DescribeTopics({topic}, left.ms()));
  if (view.topics.empty() || std::ssize(view.topics.front().partitions) < total) {
    return reply.error();
  }
  TRY(AwaitTopic(*this, topic, left));
  return {};
}

Result<std::map<int32_t, int64_t>> Client::CompactTopic(const std::string& topic,
                                                        const std::vector<int32_t>& partitions,
                                                        int64_t timeout_ms) {
  v1::CompactTopicRequest request;
  request.set_topic(topic);
  request.mutable_partitions()->Add(partitions.begin(), partitions.end());
  TRY_ASSIGN(const auto response,
             Ask<v1::CompactTopicResponse>(*core_, CallKind::kChange, timeout_ms, request));
  std::map<int32_t, int64_t> clean_points;
  for (const auto& one : response.partitions()) clean_points[one.partition()] = one.clean_point();
  return clean_points;
}

// ---- partitions ----

Result<std::vector<PartitionStateView>> Client::DescribePartitions(std::vector<std::string> topics,
                                                                   int64_t timeout_ms) {
  v1::DescribePartitionsRequest request;
  for (const std::string& topic : topics) request.add_topics(topic);
  const auto try_at = [&](const CallTarget& target) {
    request.set_max_wait_ms(WithinDeadline(target.timeout_ms / 2, kMostDescribeWaitMs));
    return core_->channels.Call<v1::DescribePartitionsResponse>(target, request);
  };
  TRY_ASSIGN(const auto response,
             AskWith<v1::DescribePartitionsResponse>(*core_, CallKind::kSlow, timeout_ms, try_at));
  std::vector<PartitionStateView> partitions;
  for (const v1::PartitionState& state : response.partitions()) partitions.push_back(ToView(state));
  return partitions;
}

Status Client::TransferLeadership(TopicPartition where, int32_t to, int64_t timeout_ms) {
  auto request = RequestAbout<v1::TransferLeadershipRequest>(where);
  request.set_to_node_id(to);
  return Ask<v1::TransferLeadershipResponse>(*core_, CallKind::kChange, timeout_ms, request)
      .status();
}

Status Client::MovePartition(TopicPartition where, std::vector<int32_t> replicas,
                             int64_t timeout_ms) {
  auto request = RequestAbout<v1::MovePartitionRequest>(where);
  request.mutable_replicas()->Add(replicas.begin(), replicas.end());
  return Ask<v1::MovePartitionResponse>(*core_, CallKind::kChange, timeout_ms, request).status();
}

Result<int64_t> Client::DeleteRecords(TopicPartition where, int64_t before_offset,
                                      int64_t timeout_ms) {
  const TimeLeft left(*core_, timeout_ms);
  if (before_offset == -1) {  // the present end, so that a repeated try removes no later records
    TRY_ASSIGN(const auto end,
               ListOffsets({{.where = where, .at = OffsetQuery::At::kLatest}}, timeout_ms));
    before_offset = end.front().offset;
  }
  auto request = RequestAbout<v1::DeleteRecordsRequest>(where);
  request.set_before_offset(before_offset);
  TRY_ASSIGN(const auto response,
             Ask<v1::DeleteRecordsResponse>(*core_, CallKind::kChange, left.ms(), request));
  return response.log_start_offset();
}

// ---- offsets ----

Result<std::vector<OffsetAnswer>> Client::ListOffsets(std::vector<OffsetQuery> queries,
                                                      int64_t timeout_ms) {
  const TimeLeft left(*core_, timeout_ms);
  std::vector<OffsetAnswer> answers;
  for (auto from = queries.begin(); from != queries.end();) {
    const auto to = from + std::min(queries.end() - from, kQueriesAtOnce);
    TRY_ASSIGN(const auto some, AskOffsets(*core_, {from, to}, left.ms()));
    answers.insert(answers.end(), some.begin(), some.end());
    from = to;
  }
  return answers;
}

Result<std::map<TopicPartition, int64_t>> Client::EndOffsets(const std::string& topic,
                                                             int64_t timeout_ms) {
  const TimeLeft left(*core_, timeout_ms);
  TRY_ASSIGN(const TopicsView view, DescribeTopics({topic}, timeout_ms));
  std::vector<OffsetQuery> queries;
  for (size_t i = 0; !view.topics.empty() && i < view.topics.front().partitions.size(); ++i) {
    queries.push_back({.where = {topic, static_cast<int32_t>(i)}, .at = OffsetQuery::At::kLatest});
  }
  TRY_ASSIGN(const auto answers, ListOffsets(queries, left.ms()));
  std::map<TopicPartition, int64_t> ends;
  for (size_t i = 0; i < queries.size(); ++i) ends[queries[i].where] = answers[i].offset;
  return ends;
}

}  // namespace jangada::client
