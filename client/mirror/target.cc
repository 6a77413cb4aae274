#include "client/mirror/target.h"

#include <algorithm>
#include <set>
#include <utility>

#include "base/utf8.h"
#include "client/admin/queues.h"
#include "client/routing/ask.h"
#include "client/routing/ask_leaders.h"
#include "jangada/v1/admin.pb.h"
#include "jangada/v1/group.pb.h"
#include "jangada/v1/log.pb.h"
#include "server/cluster/queue_config.h"
#include "server/diagnosis/mirror_processes.h"

namespace jangada::client::mirror {
namespace {

constexpr int kMostCommittedAtOnce = 10'000;

/// A queue that does not read a topic yet begins at its start, and is then moved.
Status SetQueuePositions(const QueueCalls& queues, const std::string& queue,
                         const Positions& positions) {
  std::set<std::string> topics;
  for (const auto& [where, position] : positions) topics.insert(where.topic);
  v1::CreateQueueRequest create;
  create.set_queue(queue);
  create.mutable_topics()->Add(topics.begin(), topics.end());
  TRY(queues.Create(create));
  for (const auto& [where, position] : positions) {
    v1::ResetQueueRequest reset;
    reset.set_queue(queue);
    reset.mutable_places()->set_topic(where.topic);
    reset.mutable_places()->add_partitions(where.partition);
    reset.mutable_start()->set_offset(position.offset);
    TRY_ASSIGN(const v1::ResetQueueResponse response, queues.Reset(reset));
    for (const v1::QueueOutcome& outcome : response.partitions()) {
      if (outcome.has_error()) return FailureOf(outcome.error()).error;
    }
  }
  return {};
}

void DropEqualSettings(const v1::DescribeQueueResponse& here, QueueSettings& settings) {
  for (const auto& present : here.settings()) {
    const auto wanted = settings.find(present.name());
    if (wanted == settings.end()) continue;
    const bool is_equal =
        present.is_default() ? !wanted->second : wanted->second == present.value();
    if (is_equal) settings.erase(wanted);
  }
}

Status AlterQueue(const QueueCalls& queues, const std::string& queue,
                  const QueueSettings& settings) {
  v1::AlterQueueRequest request;
  request.set_queue(queue);
  for (const auto& [name, value] : settings) {
    if (!value) {
      request.add_unset(name);
    } else if (name == server::kDeadLetterTopicKey) {
      request.set_dead_letter_topic(ToUtf8(*value));
    } else {
      (*request.mutable_set())[name] = ToUtf8(*value);
    }
  }
  return queues.Alter(request);
}

void WriteOmissions(std::vector<Omission> omissions, const std::string& of_what,
                    google::protobuf::RepeatedPtrField<v1::MirrorProcess::Omission>* out) {
  SortFaultsFirst(omissions);
  if (const int64_t more = std::ssize(omissions) - diagnosis::kMostOmissions; more > 0) {
    omissions.resize(diagnosis::kMostOmissions);
    omissions.back().text +=
        "; the mirror's log names " + std::to_string(more) + " more " + of_what;
  }
  for (const Omission& omission : omissions) {
    v1::MirrorProcess::Omission& written = *out->Add();
    written.set_name(ToUtf8(omission.name));
    written.set_text(ToUtf8(omission.text));
    written.set_is_fault(omission.is_fault);
  }
}

}  // namespace

ImportPart ProbeOf(const TopicPartition& where, const std::string& topic_id) {
  ImportPart part;
  part.set_topic(where.topic);
  part.set_topic_id(topic_id);
  part.set_partition(where.partition);
  part.set_expected_end(-1);
  return part;
}

v1::FollowRequest FollowRequestOf(const SourceCluster& cluster, const std::string& topic,
                                  const Settings& settings) {
  const SourceTopic& source = cluster.topics.at(topic);
  v1::FollowRequest request;
  request.set_topic(topic);
  request.set_source_cluster_id(cluster.id);
  if (!source.id.IsZero()) request.set_source_topic_id(source.id.ToString());
  request.set_partitions(static_cast<int32_t>(source.partitions.size()));
  request.mutable_configs()->insert(settings.begin(), settings.end());
  request.set_source_leader_epoch(
      std::ranges::max(source.partitions, {}, &SourceLeader::epoch).epoch);
  return request;
}

bool HasSource(const MirroredTopic& mirror, const SourceCluster& cluster) {
  const auto source = cluster.topics.find(mirror.name());
  if (source == cluster.topics.end()) return false;
  if (mirror.source_topic_id().empty()) return mirror.source_cluster_id() == cluster.id;
  return mirror.source_topic_id() == source->second.id.ToString();
}

Result<v1::FollowResponse> Target::Follow(const v1::FollowRequest& request) const {
  TRY_ASSIGN(auto response,
             Ask<v1::FollowResponse>(client.core(), CallKind::kChange, timeout_ms, request));
  return response;
}

std::vector<ImportAnswer> Target::Import(const std::string& node,
                                         const v1::ImportRequest& request) const {
  Core& core = client.core();
  const auto ask_any = [&] {
    return Ask<v1::ImportResponse>(core, CallKind::kSlow, 2 * timeout_ms, request);
  };
  Reply<v1::ImportResponse> reply =
      node.empty() ? ask_any()
                   : core.channels.Call<v1::ImportResponse>({node, timeout_ms}, request);
  if (!node.empty() && !reply.ok() && reply.failure().disconnected) reply = ask_any();
  const auto count = static_cast<size_t>(request.partitions_size());
  if (!reply.ok()) return std::vector<ImportAnswer>(count, reply.error());
  std::vector<ImportAnswer> answers;
  for (auto& answer : *reply.value().mutable_partitions()) {
    answers.push_back(answer.has_error() ? ImportAnswer(FailureOf(answer.error()).error)
                                         : std::move(answer));
  }
  answers.resize(count, Error{ErrorCode::kInternal, "the node did not answer for it"});
  return answers;
}

Status Target::Report(uint64_t process, Omissions omissions) const {
  v1::ReportProcessRequest request;
  v1::MirrorProcess& report = *request.mutable_process();
  report.set_id(process);
  WriteOmissions(std::move(omissions.topics), "topics", report.mutable_topics());
  WriteOmissions(std::move(omissions.groups), "groups", report.mutable_groups());
  return Ask<v1::ReportProcessResponse>(client.core(), CallKind::kQuick, timeout_ms, request)
      .status();
}

Result<v1::DescribeMirrorsResponse> Target::Describe(const NamePattern& names,
                                                     bool with_partitions) const {
  v1::DescribeMirrorsRequest request;
  request.set_with_partitions(with_partitions);
  const auto lacks_partitions = [&names](const MirroredTopic& topic) {
    return topic.is_mirror() && topic.sum().partitions() < topic.partitions() &&
           names.Matches(topic.name());
  };
  const auto is_complete = [&](const v1::DescribeMirrorsResponse& answer) {
    return !with_partitions || std::ranges::none_of(answer.topics(), lacks_partitions);
  };
  TRY_ASSIGN(auto all, AskLeaders<v1::DescribeMirrorsResponse>(client.core(), timeout_ms, request,
                                                               is_complete));
  v1::DescribeMirrorsResponse matching;
  matching.set_cluster_id(all.cluster_id());
  for (MirroredTopic& topic : *all.mutable_topics()) {
    if (names.Matches(topic.name())) *matching.add_topics() = std::move(topic);
  }
  for (v1::MirrorPartition& partition : *all.mutable_partitions()) {
    if (names.Matches(partition.topic())) *matching.add_partitions() = std::move(partition);
  }
  for (v1::MirrorProcess& process : *all.mutable_processes()) {
    auto& topics = *process.mutable_topics();
    const auto is_other = [&names](const auto& one) { return !names.Matches(one.name()); };
    topics.erase(std::remove_if(topics.begin(), topics.end(), is_other), topics.end());
    *matching.add_processes() = std::move(process);
  }
  return matching;
}

int64_t Target::DateMs() const { return client.core().loop.WallNowMs(); }

Status Target::Promote(const std::string& topic) const {
  v1::PromoteRequest request;
  request.set_topic(topic);
  return Ask<v1::PromoteResponse>(client.core(), CallKind::kChange, timeout_ms, request).status();
}

Status Target::Demote(const std::string& topic) const {
  v1::DemoteRequest request;
  request.set_topic(topic);
  return Ask<v1::DemoteResponse>(client.core(), CallKind::kChange, timeout_ms, request).status();
}

Result<std::map<std::string, std::vector<std::string>>> Target::Leaders() const {
  TRY_ASSIGN(const auto described,
             Ask<v1::DescribeTopicsResponse>(client.core(), CallKind::kQuick, timeout_ms,
                                             v1::DescribeTopicsRequest()));
  std::map<int32_t, std::string> addresses;
  for (const v1::Node& node : described.nodes()) {
    // Behind a tunnel an advertised address may lead nowhere, or to another cluster.
    const std::string& address = node.grpc_address();
    Core& core = client.core();
    const bool is_usable =
        node.live() && (core.nodes.IsConfirmed(address, 0) ||
                        ConfirmNode(core, {address, core.options.try_timeout_ms}).ok());
    if (is_usable) addresses[node.node_id()] = address;
  }
  std::map<std::string, std::vector<std::string>> leaders;
  for (const v1::Topic& topic : described.topics()) {
    if (!topic.is_mirror()) continue;
    std::vector<std::string>& of_topic = leaders[topic.name()];
    for (const auto& partition : topic.partitions())
      of_topic.push_back(addresses[partition.leader_node_id()]);
  }
  return leaders;
}

Result<std::set<std::string>> Target::CompactedTopics() const {
  TRY_ASSIGN(const TopicsView view, client.DescribeTopics({}, timeout_ms));
  std::set<std::string> names;
  for (const TopicView& topic : view.topics) {
    if (topic.compacted) names.insert(topic.name);
  }
  return names;
}

Result<CommittedPiece> Target::Fetch(const TopicPartition& where, int64_t offset,
                                     int32_t max_bytes) const {
  v1::FetchRequest request;
  request.set_topic(where.topic);
  request.set_partition(where.partition);
  request.set_offset(offset);
  request.set_max_bytes(max_bytes);
  request.set_format(v1::RECORD_FORMAT_BATCHES);
  request.set_isolation(v1::ISOLATION_READ_COMMITTED);
  TRY_ASSIGN(auto response,
             Ask<v1::FetchResponse>(client.core(), CallKind::kSlow, timeout_ms, request));
  CommittedPiece piece{.batches = {},
                       .next_offset = response.next_offset(),
                       .start_offset = response.log_start_offset(),
                       .high_watermark = response.high_watermark()};
  for (std::string& batch : *response.mutable_batches())
    piece.batches.emplace_back(std::move(batch));
  return piece;
}

Result<Positions> Target::PositionsOf(const SourceGroup& group) const {
  Positions positions;
  if (group.is_queue) {
    const auto queue = QueueCalls{client, timeout_ms}.Describe(group.name);
    if (!queue.ok() && queue.error().code == ErrorCode::kNotFound) return positions;
    if (!queue.ok()) return queue.error();
    if (!queue->silent_partitions().empty())
      return Error{ErrorCode::kUnavailable, "a partition has no leader"};
    for (const auto& one : queue->partitions()) {
      positions[{one.topic(), one.partition()}] = {
          .offset = one.start_offset(),
          .is_mirrored = one.accepted_total() + one.dead_total() == 0};
    }
    return positions;
  }
  v1::FetchOffsetsRequest request;
  request.set_group(group.name);
  TRY_ASSIGN(const auto response,
             Ask<v1::FetchOffsetsResponse>(client.core(), CallKind::kSlow, timeout_ms, request));
  for (const v1::GroupOffset& one : response.offsets()) {
    if (one.offset() >= 0)
      positions[{one.topic(), one.partition()}] = {one.offset(), one.metadata(), one.is_mirrored()};
  }
  return positions;
}

/// Offsets are committed without a leader epoch: the source's would mean something else here.
Status Target::SetPositions(const SourceGroup& group, const Positions& positions) const {
  if (group.is_queue) return SetQueuePositions({client, timeout_ms}, group.name, positions);
  for (auto next = positions.begin(); next != positions.end();) {
    v1::CommitOffsetsRequest request;
    request.set_group(group.name);
    for (; next != positions.end() && request.offsets_size() < kMostCommittedAtOnce; ++next) {
      v1::GroupOffset& offset = *request.add_offsets();
      offset.set_topic(next->first.topic);
      offset.set_partition(next->first.partition);
      offset.set_offset(next->second.offset);
      offset.set_metadata(next->second.metadata);
      offset.set_is_mirrored(true);
    }
    TRY_ASSIGN(const auto response, Ask<v1::CommitOffsetsResponse>(client.core(), CallKind::kChange,
                                                                   timeout_ms, request));
    if (!response.failed().empty()) return FailureOf(response.failed(0).error()).error;
  }
  return {};
}

Result<std::map<std::string, Error>> Target::SetQueueSettings(SourceGroup queue) const {
  const QueueCalls queues{client, timeout_ms};
  std::map<std::string, Error> refused;
  const Result<v1::DescribeQueueResponse> here = queues.Describe(queue.name);
  if (!here.ok() && here.error().code != ErrorCode::kNotFound) return here.error();
  if (here.ok() && queue.positions.empty()) return refused;
  if (here.ok()) DropEqualSettings(*here, queue.settings);
  if (queue.settings.empty()) return refused;
  // Together at first, since some are valid only together.
  const Status all = AlterQueue(queues, queue.name, queue.settings);
  if (all.ok()) return refused;
  if (IsPassing(all.error().code)) return all.error();
  for (const auto& setting : queue.settings) {
    const Status one = AlterQueue(queues, queue.name, {setting});
    if (one.ok()) continue;
    if (IsPassing(one.error().code)) return one.error();
    refused.emplace(setting.first, one.error());
  }
  return refused;
}

}  // namespace jangada::client::mirror
