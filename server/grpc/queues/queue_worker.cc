#include "server/grpc/queues/queue_worker.h"

#include <algorithm>
#include <chrono>
#include <random>
#include <utility>

#include "base/invalid.h"
#include "server/grpc/call/status_map.h"
#include "server/grpc/forwarding/queue_errors.h"
#include "server/grpc/queues/outcomes.h"

namespace jangada::server::grpc_api {
namespace {

constexpr int64_t kDefaultWorkMs = 300'000;
constexpr int64_t kLongestWorkMs = 86'400'000;
constexpr int64_t kLongestRenewalUs = 10'000'000;
/// A last delivery waits this long for its worker to settle all other records. Then another worker
/// may acquire it.
constexpr int64_t kLongestWaitAloneUs = 2'000'000;

RecordId IdOf(const v1::Settlement& one) { return {{one.topic(), one.partition()}, one.offset()}; }

RecordId IdOf(const v1::ReceiveResponse::Delivery& one) {
  return {{one.topic(), one.partition()}, one.record().offset()};
}

v1::Settlement SettlementOf(const RecordId& id, v1::Settlement::Outcome outcome) {
  v1::Settlement settlement;
  settlement.set_topic(id.where.topic);
  settlement.set_partition(id.where.partition);
  settlement.set_offset(id.offset);
  settlement.set_outcome(outcome);
  return settlement;
}

std::vector<v1::Settlement> SettlementsOf(const std::vector<RecordId>& ids,
                                          v1::Settlement::Outcome outcome) {
  std::vector<v1::Settlement> settlements;
  settlements.reserve(ids.size());
  for (const RecordId& id : ids) settlements.push_back(SettlementOf(id, outcome));
  return settlements;
}

Error NotHeld() {
  return {ErrorCode::kFailedPrecondition,
          "The worker no longer holds the record, which another may get: its time has run out, or "
          "its partition has a new leader."};
}

std::string NewWorkerId() {
  std::random_device entropy;
  Random random(uint64_t{entropy()} << 32 | entropy());
  return Uuid::Make(random).ToString();
}

}  // namespace

QueueWorker::QueueWorker(WorkerContext& context)
    : context_(context), feed_(context, [this](RecordFeed::DeliveryBatch delivery_batch) {
        OnDeliveries(std::move(delivery_batch));
      }) {}

// ---- the client's requests ----

Status QueueWorker::HandleRequest(const v1::ReceiveRequest& request) {
  if (request.has_subscribe() != context_.queue.empty()) {
    return Invalid("The first message of the stream must have subscribe, and no other.");
  }
  if (request.has_subscribe()) TRY(Subscribe(request.subscribe()));
  if (request.settlements_size() > kMaxInFlight) {
    return Invalid("A message has at most 10,000 settlements.");
  }
  Settlements to_send;
  Status taken;
  for (const v1::Settlement& one : request.settlements()) {
    if (taken.ok()) taken = HandleSettlement(one, to_send);
  }
  Send(std::move(to_send), Origin::kClient);
  return taken;
}

Status QueueWorker::Subscribe(const v1::ReceiveRequest::Subscribe& subscribe) {
  TRY(CheckQueueName(*context_.shared.broker.metadata(), subscribe.queue()));
  if (subscribe.topics().empty()) return Invalid("subscribe must name a topic.");
  if (subscribe.max_in_flight() < 0 || subscribe.max_in_flight() > kMaxInFlight) {
    return Invalid("max_in_flight must be from 0 to 10,000.");
  }
  if (subscribe.max_work_ms() < 0 || subscribe.max_work_ms() > kLongestWorkMs) {
    return Invalid("max_work_ms must be from 0 to a day.");
  }
  context_.queue = subscribe.queue();
  context_.worker_id = subscribe.worker_id().empty() ? NewWorkerId() : subscribe.worker_id();
  max_in_flight_ = std::max(subscribe.max_in_flight(), 1);
  max_work_us_ = 1000 * (subscribe.max_work_ms() > 0 ? subscribe.max_work_ms() : kDefaultWorkMs);
  heartbeat_ = {.queue = context_.queue,
                .member = context_.worker_id,
                .topics = std::vector(subscribe.topics().begin(), subscribe.topics().end()),
                .client_id = subscribe.client_id().empty() ? context_.admission.client_id()
                                                           : subscribe.client_id(),
                .client_host = "/" + context_.admission.caller().host,
                .owner = context_.scope.owner,
                .by_grpc = true};
  subscribed_at_ = Now();
  Heartbeat();
  return failure_;
}

Status QueueWorker::HandleSettlement(const v1::Settlement& settlement, Settlements& to_send) {
  TRY(CheckOutcome(settlement.outcome(), settlement.delay_ms()));
  if (!heartbeat_.topics || std::ranges::count(*heartbeat_.topics, settlement.topic()) == 0 ||
      settlement.offset() < 0 || settlement.offset() == INT64_MAX) {
    return Invalid("A settlement must have the topic, partition and offset of its delivery.");
  }
  const RecordId id = IdOf(settlement);
  if (settlement.outcome() != v1::Settlement::RENEW) {
    held_.Erase(id);
    overdue_.erase(id);
    to_send.push_back(settlement);
  } else if (HeldDeliveries::Held* held = held_.Find(id)) {
    held->since = Now();
  } else if (held_.size() < kMaxInFlight && !overdue_.contains(id)) {
    held_.Put(id, {.since = Now(), .locked_at = {}});  // of the worker's last stream
  }
  return {};
}

// ---- the coordinator ----

void QueueWorker::Heartbeat() {
  heartbeat_at_ = TimePoint::max();
  context_.shared.broker.queues().Heartbeat(
      heartbeat_,
      context_.OnStrand<QueueAssignment>([this](const auto& got) { OnAssignment(got); }));
}

/// A worker that has an assignment keeps it while the coordinator is unreachable.
void QueueWorker::OnAssignment(const QueueAssignment& assignment) {
  if (is_leaving_) return;
  if (assignment.error != GroupError::kNone) {
    const Error error = ErrorOfHeartbeat(assignment);
    const bool is_transient = error.code == ErrorCode::kUnavailable &&
                              (has_joined_ || MicrosUntil(subscribed_at_) > -kDefaultCallUs);
    if (!is_transient) failure_ = error;
    heartbeat_at_ = Now();
    return;
  }
  heartbeat_.epoch = assignment.epoch;
  heartbeat_at_ = AfterNow(int64_t{assignment.interval_ms} * 1000);
  if (!assignment.partitions) return;
  if (!std::exchange(has_joined_, true)) {
    v1::ReceiveResponse::Subscribed& subscribed = *context_.outbox.mutable_subscribed();
    subscribed.set_worker_id(context_.worker_id);
    for (const std::string& topic : heartbeat_.topics.value_or(std::vector<std::string>())) {
      if (std::ranges::count(*assignment.partitions, topic, &AssignedPartitions::topic) > 0)
        continue;
      subscribed.add_missing_topics(topic);
    }
  }
  feed_.Assign(*assignment.partitions);
}

// ---- records ----

void QueueWorker::Advance() {
  if (is_leaving_) return;
  if (last_delivery_ && held_.Find(*last_delivery_) == nullptr) {
    last_delivery_.reset();
    withheld_.reset();
  }
  if (held_.size() == 1) {
    if (auto alone = std::exchange(withheld_, std::nullopt)) Deliver(*std::move(alone));
  }
  if (last_delivery_ || context_.outbox.deliveries_size() > 0) return;
  feed_.Acquire(max_in_flight_ - static_cast<int32_t>(held_.size() + overdue_.size()));
}

void QueueWorker::OnDeliveries(RecordFeed::DeliveryBatch delivery_batch) {
  Send(SettlementsOf(delivery_batch.unreadable, v1::Settlement::RETRY), Origin::kNode);
  Settlements unwanted;
  for (const v1::ReceiveResponse::Delivery& one : delivery_batch.deliveries) {
    if (is_leaving_) unwanted.push_back(SettlementOf(IdOf(one), v1::Settlement::RETURN));
    if (!is_leaving_) held_.Put(IdOf(one), {Now(), Now()});
  }
  if (is_leaving_) return Send(std::move(unwanted), Origin::kNode);
  const bool is_last = delivery_batch.is_suspect && !delivery_batch.deliveries.empty() &&
                       delivery_batch.deliveries[0].delivery_count() >= Config().delivery_limit;
  if (!is_last) return Deliver(std::move(delivery_batch));
  last_delivery_ = IdOf(delivery_batch.deliveries[0]);
  withheld_ = std::move(delivery_batch);
}

QueueConfig QueueWorker::Config() const {
  const auto queue = FindQueue(*context_.shared.broker.metadata(), context_.queue);
  return queue == nullptr ? QueueConfig() : queue->config;
}

void QueueWorker::Deliver(RecordFeed::DeliveryBatch delivery_batch) {
  context_.outbox_share = context_.shared.consume_bytes.ShareOf(context_.admission.caller().host);
  context_.outbox_share.GrowTo(delivery_batch.bytes);
  for (v1::ReceiveResponse::Delivery& one : delivery_batch.deliveries) {
    HeldDeliveries::Held* held = held_.Find(IdOf(one));
    if (held != nullptr) held->since = Now();
    *context_.outbox.add_deliveries() = std::move(one);
  }
}

// ---- settlements ----

void QueueWorker::Send(Settlements settlements, Origin origin) {
  std::map<TopicPartition, Settlements> by_partition;
  for (v1::Settlement& one : settlements) by_partition[IdOf(one).where].push_back(std::move(one));
  for (auto& [where, some] : by_partition) SendToLeader(std::move(some), origin);
}

void QueueWorker::SendToLeader(Settlements of_partition, Origin origin) {
  AcknowledgeRecords request{context_.WorkerAt(IdOf(of_partition.front()).where)};
  std::vector<Acknowledgement>& list = request.acknowledgements;
  for (const v1::Settlement& one : of_partition) {
    Acknowledgement next{{one.offset(), one.offset() + 1}, AcknowledgeTypeOf(one.outcome())};
    if (one.has_delay_ms()) next.delay_ms = one.delay_ms();
    if (!list.empty() && list.back().offsets.end == one.offset() && list.back().type == next.type &&
        list.back().delay_ms == next.delay_ms) {
      ++list.back().offsets.end;
    } else {
      list.push_back(next);
    }
  }
  const bool renews = list.front().type == AcknowledgeType::kRenew;
  (renews ? renewals_ : unanswered_) += of_partition.size();
  context_.leaders.Acknowledge(std::move(request),
                               context_.OnStrand<Result<Acknowledged>>(
                                   [this, sent = std::move(of_partition), origin, renews,
                                    sent_at = Now()](const Result<Acknowledged>& answer) {
                                     (renews ? renewals_ : unanswered_) -= sent.size();
                                     OnAcknowledged(sent, origin, sent_at, answer);
                                   }));
}

void QueueWorker::OnAcknowledged(const Settlements& sent, Origin origin, TimePoint sent_at,
                                 const Result<Acknowledged>& answer) {
  std::set<int64_t> not_held;
  for (const OffsetRange& range : answer.ok() ? answer->not_held : std::vector<OffsetRange>()) {
    for (int64_t offset = range.first; offset < range.end; ++offset) not_held.insert(offset);
  }
  const bool has_moved = !answer.ok() && (answer.error().code == ErrorCode::kNotLeader ||
                                          answer.error().code == ErrorCode::kUnknownTopic);
  for (const v1::Settlement& one : sent) {
    const bool is_lost = has_moved || not_held.contains(one.offset());
    if (origin == Origin::kClient) {
      v1::ReceiveResponse::Settled& settled = *context_.outbox.add_settled();
      *settled.mutable_settlement() = one;
      if (answer.ok() && !is_lost) continue;
      *settled.mutable_error() =
          DetailOf(is_lost ? NotHeld() : answer.error(), nullptr, context_.shared.broker);
      continue;
    }
    HeldDeliveries::Held* held = held_.Find(IdOf(one));
    // It may have been settled and delivered again meanwhile.
    if (one.outcome() != v1::Settlement::RENEW || held == nullptr || held->locked_at > sent_at)
      continue;
    if (is_lost) {
      ReportLost(IdOf(one), NotHeld());
    } else if (answer.ok()) {
      held->locked_at = sent_at;
    }
  }
}

void QueueWorker::ReportLost(const RecordId& id, const Error& why) {
  held_.Erase(id);
  v1::ReceiveResponse::Settled& settled = *context_.outbox.add_settled();
  *settled.mutable_settlement() = SettlementOf(id, v1::Settlement::OUTCOME_UNSPECIFIED);
  *settled.mutable_error() = DetailOf(why, nullptr, context_.shared.broker);
}

// ---- time ----

void QueueWorker::OnTick() {
  if (is_leaving_ || context_.queue.empty()) return;
  if (Now() >= heartbeat_at_) Heartbeat();
  feed_.OnTick();
  if (held_.size() > 0) MaintainLocks();
}

void QueueWorker::MaintainLocks() {
  using Held = HeldDeliveries::Held;
  const QueueConfig config = Config();
  const int64_t lock_us = config.lock_ms * 1000;
  const int64_t work_us = config.allows_renewal ? max_work_us_ : std::min(max_work_us_, lock_us);
  if (withheld_ && last_delivery_) {
    const RecordId id = *last_delivery_;
    const Held* held = held_.Find(id);
    if (held != nullptr && held->since < AfterNow(-std::min(work_us / 2, kLongestWaitAloneUs))) {
      held_.Erase(id);
      Send({SettlementOf(id, v1::Settlement::RETURN)}, Origin::kNode);
    }
  }
  const std::vector<RecordId> overdue = held_.OlderThan(&Held::since, AfterNow(-work_us));
  for (const RecordId& id : overdue) {
    ReportLost(id,
               {ErrorCode::kFailedPrecondition,
                "The record was not settled in time, and another worker may get it; renew it, or "
                "raise max_work_ms."});
    overdue_.insert(id);
  }
  Send(SettlementsOf(overdue, v1::Settlement::RETRY), Origin::kNode);
  if (!config.allows_renewal || renewals_ > kMaxInFlight) return;
  const TimePoint stale = AfterNow(-std::min(lock_us / 3, kLongestRenewalUs));
  const std::vector<RecordId> renewed = held_.OlderThan(&Held::locked_at, stale);
  Send(SettlementsOf(renewed, v1::Settlement::RENEW), Origin::kNode);
}

void QueueWorker::Leave(std::optional<v1::Settlement::Outcome> outcome) {
  if (std::exchange(is_leaving_, true) || context_.queue.empty()) return;
  Settlements unseen;
  const auto add_unseen = [&](const auto& deliveries) {
    for (const v1::ReceiveResponse::Delivery& one : deliveries) {
      held_.Erase(IdOf(one));
      unseen.push_back(SettlementOf(IdOf(one), v1::Settlement::RETURN));
    }
  };
  if (withheld_) add_unseen(withheld_->deliveries);
  add_unseen(context_.outbox.deliveries());
  context_.outbox.clear_deliveries();
  Send(std::move(unseen), Origin::kNode);
  if (!outcome) return;
  Send(SettlementsOf(held_.OlderThan(&HeldDeliveries::Held::since, TimePoint::max()), *outcome),
       Origin::kNode);
  ++unanswered_;
  context_.shared.broker.queues().Heartbeat(
      {context_.queue, context_.worker_id, QueueHeartbeat::kLeaves},
      context_.OnStrand<QueueAssignment>([this](const QueueAssignment&) { --unanswered_; }));
}

}  // namespace jangada::server::grpc_api
