#include "tests/sim/kafka_probe.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/log.h"
#include "server/groups/consumer_protocol.h"
#include "server/kafka/handlers/handlers.h"
#include "tests/sim/durations.h"

namespace jangada::sim {
namespace {

constexpr int64_t kProbeBackoffUs = 200 * kMs;
constexpr int64_t kProbePauseUs = 400 * kMs;  // after a cycle
constexpr int32_t kProbeTransactionMs = 5'000;
constexpr int32_t kProbeSessionMs = 3'000;
constexpr int32_t kProbeRebalanceMs = 1'000;
constexpr int32_t kProbeFetchWaitMs = 500;

}  // namespace

KafkaProbe::KafkaProbe(ClientContext& context, Options options)
    : context_(context), options_(std::move(options)) {}

bool KafkaProbe::Needs(const server::TopicPartition& where) const {
  if (where.topic == server::kGroupsTopic) return options_.role == Role::kGroupMember;
  if (where.topic == server::kTransactionsTopic) return options_.role == Role::kTransactor;
  return where.topic == kProbeTopic && where.partition == options_.partition;
}

std::string KafkaProbe::Describe() const {
  return "the Kafka client " + options_.name + " of partition " +
         std::to_string(options_.partition) + ", connected to node " +
         std::to_string(connected().value()) + ", whose last error was: " + last_error_;
}

// ---- requests and connections ----

template <class Request, class Read>
void KafkaProbe::Ask(const char* what, NodeId to, int16_t version, const Request& request,
                     Read read) {
  using Answer = KafkaAnswer<typename Request::Response>;
  const int64_t timeout_us = context_.swarm.outage.client_timeout_us;
  const int64_t deadline_us = context_.world.now_us() + timeout_us;
  const std::string call = std::string(what) + " at node " + std::to_string(to.value()) + ": ";
  ExchangeKafkaFrames<Request>(
      context_.client_network,
      {.to = to,
       .timeout_us = timeout_us,
       .client_id = options_.name,
       .version = version,
       .connection = to == connected() ? connection_ : nullptr},
      request, [this, to, deadline_us, call, read](const Result<Answer>& answer) {
        if (!answer.ok() || answer->closes) OnDisconnected(to);
        if (!answer.ok()) {
          if (answer.error().code == ErrorCode::kDataCorrupt) {
            context_.judge.Fail("kafka-frames", answer.error().message);
          }
          if (context_.world.now_us() >= deadline_us) ++timeouts_;
          return OnFailed(call + answer.error().message);
        }
        const int64_t cycles_before = cycles_;
        if (const Code code = read(answer->response); code != Code::kNone) {
          return OnFailed(call + "code " + std::to_string(static_cast<int>(code)));
        }
        context_.world.After(cycles_ > cycles_before ? kProbePauseUs : 0, [this] { Step(); });
      });
}

void KafkaProbe::OnDisconnected(NodeId node) {
  if (node != connected()) return;
  options_.addresses.pop_front();
  options_.addresses.push_back(node);
  connection_ = std::make_shared<KafkaConnection>();
}

void KafkaProbe::OnFailed(std::string error) {
  log::Debug("{} retries: {}", options_.name, error);
  last_error_ = std::move(error);
  leader_.reset();
  coordinator_.reset();
  // The next InitProducerId aborts what is open.
  if (options_.role == Role::kTransactor) producer_.reset();
  context_.world.After(kProbeBackoffUs, [this] { Step(); });
}

void KafkaProbe::Step() {
  if (producer_ && producer_->must_commit) return EndTransaction();
  if (is_finishing_) return;
  if (!leader_) return FindLeader();
  if (!coordinator_ && options_.role != Role::kProducer) return FindCoordinator();
  if (options_.role != Role::kGroupMember) return producer_ ? Produce() : InitProducerId();
  if (member_.stage == Member::Stage::kJoin) return JoinGroup();
  if (member_.stage == Member::Stage::kSync) return SyncGroup();
  if (member_.position < 0) return FindEnd();
  member_.must_commit ? CommitOffset() : Fetch();
}

void KafkaProbe::FindLeader() {
  server::kafka::MetadataRequest request;
  request.topics.emplace().push_back({.id = {}, .name = kProbeTopic});
  request.allow_auto_topic_creation = false;
  Ask("Metadata", connected(), 12, request, [this, node = connected()](const auto& response) {
    const auto& topic = response.topics.at(0);
    if (topic.error_code != Code::kNone) return topic.error_code;
    const auto& partition = topic.partitions.at(static_cast<size_t>(options_.partition));
    if (partition.error_code == Code::kNone) leader_ = NodeId(partition.leader_id);
    const auto is_led = [](const auto& other) { return other.leader_id >= 0; };
    if (!leader_ && std::ranges::any_of(topic.partitions, is_led)) partial_nodes_.insert(node);
    return partition.error_code;
  });
}

void KafkaProbe::FindCoordinator() {
  using Request = server::kafka::FindCoordinatorRequest;
  Request request;
  request.key = options_.name;
  if (options_.role == Role::kTransactor) request.key_type = Request::kTransactionalId;
  Ask("FindCoordinator", connected(), 2, request, [this](const auto& response) {
    if (response.error_code == Code::kNone) coordinator_ = NodeId(response.node_id);
    return response.error_code;
  });
}

// ---- writing ----

void KafkaProbe::InitProducerId() {
  server::kafka::InitProducerIdRequest request;
  if (options_.role == Role::kTransactor) request.transactional_id = options_.name;
  request.transaction_timeout_ms = kProbeTransactionMs;
  Ask("InitProducerId", coordinator_.value_or(connected()), 4, request,
      [this](const auto& response) {
        if (response.error_code == Code::kNone) {
          producer_ = Producer{.identity = {response.producer_id, response.producer_epoch}};
        }
        return response.error_code;
      });
}

// Step() has checked what these use, and only one request is under way at a time.
// NOLINTBEGIN(bugprone-unchecked-optional-access)
void KafkaProbe::Produce() {
  const bool is_transactional = options_.role == Role::kTransactor;
  if (producer_->batch.empty()) {
    storage::BatchBuilder builder;
    builder.SetProducer(producer_->identity.producer_id, producer_->identity.epoch,
                        producer_->sequence++);
    if (is_transactional) builder.SetTransactional();
    storage::Record record;
    record.timestamp_ms = context_.NowMs();
    record.value = options_.name;
    builder.Add(record);
    producer_->batch = builder.Build().value();
  }
  server::kafka::ProduceRequest request;
  if (is_transactional) request.transactional_id = options_.name;
  request.acks = -1;
  request.timeout_ms = static_cast<int32_t>(context_.swarm.outage.client_timeout_us / kMs);
  request.topics = {{.name = kProbeTopic,
                     .partitions = {{.index = options_.partition,
                                     .records = server::kafka::Records{{producer_->batch}}}}}};
  // From version 12 on, the batch adds its partition to the transaction.
  Ask("Produce", *leader_, 12, request, [this, is_transactional](const auto& response) {
    const Code code = response.topics.at(0).partitions.at(0).error_code;
    // Partitions of some worlds remember only a few producers.
    if (code == Code::kUnknownProducerId || code == Code::kOutOfOrderSequence) producer_.reset();
    if (code != Code::kNone) return code;
    producer_->batch = {};
    producer_->must_commit = is_transactional;
    if (!is_transactional) ++cycles_;
    return code;
  });
}

void KafkaProbe::EndTransaction() {
  const server::kafka::EndTxnRequest request{options_.name, producer_->identity.producer_id,
                                             producer_->identity.epoch, /*commit=*/true};
  Ask("EndTxn", *coordinator_, 5, request, [this](const auto& response) {
    if (response.error_code != Code::kNone) return response.error_code;
    producer_ = Producer{.identity = {response.producer_id, response.producer_epoch}};
    ++cycles_;
    return Code::kNone;
  });
}

// ---- reading, as the only member of a group ----

KafkaProbe::Code KafkaProbe::NoteGroupError(Code code) {
  if (code == Code::kUnknownMemberId) member_.id.clear();
  if (code == Code::kUnknownMemberId || code == Code::kIllegalGeneration ||
      code == Code::kRebalanceInProgress) {
    member_.stage = Member::Stage::kJoin;
  }
  return code;
}

void KafkaProbe::JoinGroup() {
  server::groups::Subscription subscription;
  subscription.topics = {kProbeTopic};
  server::kafka::JoinGroupRequest request;
  request.group_id = options_.name;
  request.session_timeout_ms = kProbeSessionMs;
  request.rebalance_timeout_ms = kProbeRebalanceMs;
  request.member_id = member_.id;
  request.protocol_type = server::groups::kConsumerProtocolType;
  request.protocols = {{"range", Bytes(server::groups::EncodeSubscription(subscription))}};
  Ask("JoinGroup", *coordinator_, 5, request, [this](const auto& response) {
    const Code code = response.error_code;
    if (code != Code::kNone && code != Code::kMemberIdRequired) return NoteGroupError(code);
    member_.id = response.member_id;
    member_.generation = response.generation_id;
    if (code == Code::kNone) member_.stage = Member::Stage::kSync;
    return Code::kNone;
  });
}

void KafkaProbe::SyncGroup() {
  server::kafka::SyncGroupRequest request;
  request.group_id = options_.name;
  request.generation_id = member_.generation;
  request.member_id = member_.id;
  const std::vector<server::TopicPartition> assigned = {{kProbeTopic, options_.partition}};
  request.assignments = {{member_.id, Bytes(server::groups::EncodeAssignment(assigned))}};
  Ask("SyncGroup", *coordinator_, 3, request, [this](const auto& response) {
    if (response.error_code == Code::kNone) member_.stage = Member::Stage::kRead;
    return NoteGroupError(response.error_code);
  });
}

void KafkaProbe::FindEnd() {
  constexpr int64_t kLatest = -1;
  server::kafka::ListOffsetsRequest::Partition partition;
  partition.index = options_.partition;
  partition.timestamp = kLatest;
  server::kafka::ListOffsetsRequest request;
  request.topics = {{.name = kProbeTopic, .partitions = {partition}}};
  Ask("ListOffsets", *leader_, 7, request, [this](const auto& response) {
    const auto& answer = response.topics.at(0).partitions.at(0);
    if (answer.error_code == Code::kNone) member_.position = answer.offset;
    return answer.error_code;
  });
}

void KafkaProbe::Fetch() {
  server::kafka::FetchRequest::Partition partition;
  partition.index = options_.partition;
  partition.fetch_offset = member_.position;
  partition.max_bytes = 1 << 20;
  server::kafka::FetchRequest request;
  request.min_bytes = 1;
  request.max_wait_ms = kProbeFetchWaitMs;
  request.topics = {{.name = kProbeTopic, .id = {}, .partitions = {partition}}};
  Ask("Fetch", *leader_, 12, request, [this](const auto& response) {
    if (response.error_code != Code::kNone) return response.error_code;
    const auto& answer = response.topics.at(0).partitions.at(0);
    if (answer.error_code == Code::kNone && answer.records && answer.records->size() > 0) {
      member_.position = answer.high_watermark;
      member_.must_commit = true;
    }
    return answer.error_code;
  });
}

void KafkaProbe::CommitOffset() {
  server::kafka::OffsetCommitRequest::Partition partition;
  partition.index = options_.partition;
  partition.committed_offset = member_.position;
  server::kafka::OffsetCommitRequest request;
  request.group_id = options_.name;
  request.generation_id = member_.generation;
  request.member_id = member_.id;
  request.topics = {{.name = kProbeTopic, .partitions = {partition}}};
  Ask("OffsetCommit", *coordinator_, 8, request, [this](const auto& response) {
    const Code code = response.topics.at(0).partitions.at(0).error_code;
    if (code != Code::kNone) return NoteGroupError(code);
    member_.must_commit = false;
    ++cycles_;
    return code;
  });
}
// NOLINTEND(bugprone-unchecked-optional-access)

}  // namespace jangada::sim
