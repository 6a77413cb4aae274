#include "server/grpc/queues/queue_service.h"

#include <algorithm>
#include <set>
#include <utility>

#include "base/invalid.h"
#include "server/broker/queue_messages.h"
#include "server/broker/requester.h"
#include "server/cluster/queue_config.h"
#include "server/diagnosis/stuck_queues.h"
#include "server/grpc/call/loaded_metadata.h"
#include "server/grpc/call/status_map.h"
#include "server/grpc/forwarding/queue_leaders.h"
#include "server/grpc/queues/leader_service.h"
#include "server/grpc/queues/queue_stream.h"
#include "server/security/security.h"

namespace jangada::server::grpc_api {
namespace {

using QueueOutcomes = Result<std::vector<Result<QueueOutcome>>>;
using QueuePtr = std::shared_ptr<const QueueInfo>;

/// Waits briefly for a queue that another node may have created a moment ago.
template <class Then>
void WithQueue(UnaryCall* call, const std::string& name, bool must_exist, Then then) {
  if (!call->Passes(CheckQueueName(name))) return;
  if (!call->Passes(CheckLoaded(*call->broker().metadata()))) return;
  const auto look_up = [name, must_exist](const ClusterMetadata& metadata) -> Result<QueuePtr> {
    QueuePtr queue = FindQueue(metadata, name);
    if (queue != nullptr && (queue->exists || !must_exist)) return queue;
    return Error{ErrorCode::kUnknownTopic, ""};
  };
  call->forwarding().Resolve<QueuePtr>(
      call->scope(), look_up,
      [call, name, then = std::move(then)](const Result<QueuePtr>& queue) mutable {
        if (queue.ok()) return then(*queue);
        // A node that is cut off has not heard of the newest queues.
        if (call->Passes(call->broker().CheckNotCutOff())) call->Fail(NoSuchQueue(name));
      });
}

/// As for ListOffset; nullopt: it names none, or an offset.
Result<std::optional<int64_t>> TimestampOfStart(const v1::QueueStart& start) {
  if (start.timestamp_ms() < 0 || start.offset() < 0)
    return Invalid("A start must not be negative.");
  switch (start.at_case()) {
    case v1::QueueStart::kBeginning: return std::optional(kEarliestOffset);
    case v1::QueueStart::kEnd: return std::optional(kLatestOffset);
    case v1::QueueStart::kTimestampMs: return std::optional(start.timestamp_ms());
    default: return std::optional<int64_t>();
  }
}

void ServeCreateQueue(UnaryCall* call, const v1::CreateQueueRequest* request,
                      v1::CreateQueueResponse*) {
  const auto start_ms = TimestampOfStart(request->start());
  if (!call->Passes(start_ms)) return;
  if (request->topics().empty() || request->start().has_offset()) {
    return call->Fail(Invalid("A queue needs a topic, and begins at an offset only by a reset."));
  }
  const QueueHeartbeat binding{
      .queue = request->queue(),
      .topics = std::vector(request->topics().begin(), request->topics().end()),
      .owner = call->scope().owner,
      .by_grpc = true,
      .start_ms = *start_ms};
  QueueLeaders(call->shared(), call->scope()).Bind(binding, AnswerTo(call));
}

void ServeAlterQueue(UnaryCall* call, const v1::AlterQueueRequest* request,
                     v1::AlterQueueResponse*) {
  const security::Security* security = call->shared().options.security;
  QueueChange change{.kind = QueueChange::Kind::kConfigure,
                     .name = request->queue(),
                     .owner = call->scope().owner,
                     .requester = RequesterOf(call->admission().caller(),
                                              security != nullptr && security->enforces_acls())};
  if (request->set().contains(kDeadLetterTopicKey)) {
    return call->Fail(Invalid("Name the topic for dead letters in dead_letter_topic."));
  }
  if (request->set_size() + request->unset_size() > 100) {
    return call->Fail(Invalid("A queue has not so many settings."));
  }
  const std::vector<TopicConfigRow> known = DescribeQueueConfig({});
  for (const std::string& key : request->unset()) {
    if (std::ranges::count(known, key, &TopicConfigRow::name) == 0) {
      return call->Fail(ParseQueueConfig({{key, ""}}).error());  // it lists the names
    }
    change.configs[key] = std::nullopt;
  }
  for (const auto& [key, value] : request->set()) change.configs[key] = value;
  if (!request->dead_letter_topic().empty()) {
    change.configs[kDeadLetterTopicKey] = request->dead_letter_topic();
  }
  call->broker().queues().Change(std::move(change), AnswerTo(call));
}

void ServeDeleteQueue(UnaryCall* call, const v1::DeleteQueueRequest* request,
                      v1::DeleteQueueResponse*) {
  call->broker().queues().Change({.kind = QueueChange::Kind::kErase, .name = request->queue()},
                                 AnswerTo(call));
}

// ---- what can be seen ----

void DescribeBacklog(const QueueBacklog& backlog, v1::QueueBacklog* out) {
  queue_messages::ToProto(backlog, out);
  for (v1::QueueCause& cause : diagnosis::CausesOf(*out)) *out->add_causes() = std::move(cause);
}

void ServeListQueues(UnaryCall* call, const v1::ListQueuesRequest*,
                     v1::ListQueuesResponse* response) {
  if (!call->Passes(CheckLoaded(*call->broker().metadata()))) return;
  const auto answer = [call, response](QueueSurvey survey) {
    const ClusterMetadataPtr metadata = call->broker().metadata();
    if (metadata->queues == nullptr) return call->Answer();
    for (const auto& [name, queue] : metadata->queues->by_name) {
      v1::ListQueuesResponse::Entry& entry = *response->add_queues();
      entry.set_queue(name);
      entry.set_workers(survey.member_counts[name]);
      const auto sums = std::ranges::equal_range(survey.backlogs, name, {}, &QueueBacklog::queue);
      int32_t silent = 0;
      for (const auto& topic : queue->LiveTopics(*metadata)) {
        const auto sum = std::ranges::find(sums, topic->name, &QueueBacklog::topic);
        QueueBacklog backlog{.queue = name, .topic = topic->name, .partitions = 0};
        if (sum != sums.end()) backlog = *sum;
        backlog.stall_detail.clear();
        silent += std::max(0, static_cast<int32_t>(topic->partitions.size()) - backlog.partitions);
        DescribeBacklog(backlog, entry.add_topics());
      }
      entry.set_silent_partitions(silent);
    }
    call->Answer();
  };
  call->broker().queues().Survey({}, call->ContinueWith<QueueSurvey>(answer));
}

void FillDescription(const QueueInfo& queue, const QueueSurvey& survey,
                     const ClusterMetadata& metadata, v1::DescribeQueueResponse* response) {
  std::set<TopicPartition> heard;
  for (const QueueBacklog& backlog : survey.backlogs) {
    DescribeBacklog(backlog, response->add_partitions());
    heard.insert({backlog.topic, backlog.partition});
  }
  std::set<std::string> labels;
  for (const QueueBacklog& sum : SumByTopic(survey.backlogs)) {
    v1::QueueBacklog described;
    DescribeBacklog(sum, &described);
    for (const v1::QueueCause& cause : described.causes()) {
      if (labels.insert(cause.label()).second) *response->add_causes() = cause;
    }
  }
  for (const auto& topic : queue.LiveTopics(metadata)) {
    for (const PartitionInfo& partition : topic->partitions) {
      if (heard.contains({topic->name, partition.partition})) continue;
      v1::PartitionId& silent = *response->add_silent_partitions();
      silent.set_topic(topic->name);
      silent.set_partition(partition.partition);
    }
  }
  for (const QueueMember& member : survey.members) {
    queue_messages::ToProto(member, response->add_workers());
  }
  for (const TopicConfigRow& row : DescribeQueueConfig(queue.configs)) {
    v1::DescribeQueueResponse::Setting& setting = *response->add_settings();
    setting.set_name(row.name);
    setting.set_value(row.value);
    setting.set_is_default(row.is_default);
  }
}

void ServeDescribeQueue(UnaryCall* call, const v1::DescribeQueueRequest* request,
                        v1::DescribeQueueResponse* response) {
  WithQueue(call, request->queue(), /*must_exist=*/false, [call, response](const QueuePtr& queue) {
    call->broker().queues().Survey(
        queue->name, call->ContinueWith<QueueSurvey>([call, response, queue](const auto& survey) {
          FillDescription(*queue, survey, *call->broker().metadata(), response);
          call->Answer();
        }));
  });
}

// ---- orders for partitions ----

Result<std::vector<QueueOrder>> OrdersFor(const v1::QueuePlaces& places, const QueueInfo& queue,
                                          const ClusterMetadata& metadata, QueueOrder order) {
  const auto topic = metadata.FindTopic(places.topic());
  if (topic == nullptr || !queue.topics.contains(KeyOf(*topic))) {
    return Error{
        ErrorCode::kUnknownTopic,
        "The queue reads no topic \"" + places.topic().substr(0, kMaxTopicNameBytes) + "\"."};
  }
  std::set<int32_t> partitions(places.partitions().begin(), places.partitions().end());
  for (const PartitionInfo& one : topic->partitions) {
    if (places.partitions().empty()) partitions.insert(one.partition);
  }
  if (*partitions.begin() < 0 || *partitions.rbegin() >= std::ssize(topic->partitions)) {
    return Error{ErrorCode::kUnknownTopic, "The partitions of \"" + topic->name + "\" are 0 to " +
                                               std::to_string(topic->partitions.size() - 1) + "."};
  }
  std::vector<QueueOrder> orders;
  for (const int32_t partition : partitions) {
    order.where = {topic->name, partition};
    orders.push_back(order);
  }
  return orders;
}

void ExecuteOrder(UnaryCall* call, const v1::QueuePlaces& places, const QueueOrder& order,
                  google::protobuf::RepeatedPtrField<v1::QueueOutcome>* out) {
  WithQueue(
      call, order.queue, /*must_exist=*/true, [call, &places, order, out](const QueuePtr& queue) {
        const auto orders = OrdersFor(places, *queue, *call->broker().metadata(), order);
        if (!call->Passes(orders)) return;
        const auto answer = [call, asked = *orders, out](const QueueOutcomes& outcomes) {
          if (!call->Passes(outcomes)) return;
          for (size_t i = 0; i < asked.size(); ++i) {
            const Result<QueueOutcome>& outcome = (*outcomes)[i];
            v1::QueueOutcome* one = out->Add();
            queue_messages::ToProto(outcome, one);
            one->set_topic(asked[i].where.topic);
            one->set_partition(asked[i].where.partition);
            if (outcome.ok()) continue;
            *one->mutable_error() = DetailOf(outcome.error(), &asked[i].where, call->broker());
          }
          call->Answer();
        };
        call->broker().queues().Order(*orders, call->ContinueWith<QueueOutcomes>(answer));
      });
}

void ServeResetQueue(UnaryCall* call, const v1::ResetQueueRequest* request,
                     v1::ResetQueueResponse* response) {
  const auto start_ms = TimestampOfStart(request->start());
  if (!call->Passes(start_ms)) return;
  if (request->start().at_case() == v1::QueueStart::AT_NOT_SET) {
    return call->Fail(Invalid("A reset needs a start."));
  }
  QueueOrder order{
      .kind = request->validate_only() ? QueueOrder::Kind::kFindStart : QueueOrder::Kind::kReset,
      .queue = request->queue(),
      .where = {},
      .timestamp_ms = start_ms->value_or(kLatestOffset)};
  if (request->start().has_offset()) order.offset = request->start().offset();
  ExecuteOrder(call, request->places(), order, response->mutable_partitions());
}

void ServeRedriveQueue(UnaryCall* call, const v1::RedriveQueueRequest* request,
                       v1::RedriveQueueResponse* response) {
  ExecuteOrder(call, request->places(), {QueueOrder::Kind::kRedrive, request->queue(), {}},
               response->mutable_partitions());
}

void ServeResolveDeadRecords(UnaryCall* call, const v1::ResolveDeadRecordsRequest* request,
                             v1::ResolveDeadRecordsResponse* response) {
  constexpr int kMostRanges = 1'000;
  const bool discards = request->action() == v1::ResolveDeadRecordsRequest::DISCARD;
  if (!discards && request->action() != v1::ResolveDeadRecordsRequest::REDRIVE) {
    return call->Fail(Invalid("action must be REDRIVE or DISCARD."));
  }
  const auto is_wrong = [](const auto& range) {
    return range.first() < 0 || range.last() < range.first();
  };
  if (request->offsets().empty() || request->offsets_size() > kMostRanges ||
      std::ranges::any_of(request->offsets(), is_wrong)) {
    return call->Fail(
        Invalid("offsets must have 1 to 1,000 ranges, each with 0 <= first <= last."));
  }
  const QueueOrder order{
      .kind = discards ? QueueOrder::Kind::kDiscardChosen : QueueOrder::Kind::kRedriveChosen,
      .queue = request->queue(),
      .where = {},
      .chosen = queue_messages::FromProto(request->offsets())};
  ExecuteOrder(call, request->places(), order, response->mutable_partitions());
}

void ServeListDeadRecords(UnaryCall* call, const v1::ListDeadRecordsRequest* request,
                          v1::ListDeadRecordsResponse* response) {
  const auto answer = [call, response](const QueueOutcomes& outcomes) {
    if (!call->Passes(outcomes) || !call->Passes(outcomes->front())) return;
    v1::QueueOutcome listed;
    queue_messages::ToProto(outcomes->front(), &listed);
    *response->mutable_records() = std::move(*listed.mutable_dead());
    response->set_has_more(listed.still_dead() > 0);
    call->Answer();
  };
  WithQueue(call, request->queue(), /*must_exist=*/true,
            [call, request, answer](const QueuePtr& queue) {
              v1::QueuePlaces places;
              places.set_topic(request->topic());
              places.add_partitions(request->partition());
              const auto orders =
                  OrdersFor(places, *queue, *call->broker().metadata(),
                            {QueueOrder::Kind::kListDead, queue->name, {}, request->from_offset()});
              if (!call->Passes(orders)) return;
              call->broker().queues().Order(*orders, call->ContinueWith<QueueOutcomes>(answer));
            });
}

}  // namespace

void AddQueueService(Router& router) {
  router.AddService<v1::Queue>();
  router.AddStream<v1::ReceiveRequest>(StartQueueStream);
  router.AddUnary(ServeCreateQueue);
  router.AddUnary(ServeAlterQueue);
  router.AddUnary(ServeListQueues);
  router.AddUnary(ServeDescribeQueue);
  router.AddUnary(ServeResetQueue);
  router.AddUnary(ServeRedriveQueue);
  router.AddUnary(ServeListDeadRecords);
  router.AddUnary(ServeResolveDeadRecords);
  router.AddUnary(ServeDeleteQueue);
  AddQueueLeaderCalls(router);
}

}  // namespace jangada::server::grpc_api
