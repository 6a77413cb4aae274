#include "server/grpc/queues/queue_worker.h"

#include <algorithm>
#include <chrono>
#include <functional>
#include <random>
#include <utility>

#include "base/cut_text.h"
#include "base/invalid.h"
#include "server/grpc/call/loaded_metadata.h"
#include "server/grpc/call/status_map.h"
#include "server/grpc/forwarding/queue_errors.h"
#include "server/grpc/queues/delivery_id.h"
#include "server/grpc/queues/outcomes.h"
#include "server/partition/queues/due_dates.h"

namespace jangada::server::grpc_api {
namespace {

constexpr int64_t kDefaultWorkMs = 300'000;
constexpr int64_t kLongestWorkMs = 86'400'000;
constexpr int64_t kLongestRenewalUs = 10'000'000;
/// A client whose stream broke, or whose time is up, has this long to return the records that its
/// program has not seen. After a break it may also renew the others.
constexpr int64_t kGraceMs = 3'000;
/// A client that returns overdue records may hang. Other workers have this long to take them.
constexpr int64_t kPauseAfterOverdueUs = 2'000'000;

RecordId IdOfDelivery(const v1::ReceiveResponse::Delivery& one) {
  return {{one.topic(), one.partition()}, one.record().offset()};
}

int64_t TimestampOf(const v1::Record& record) {
  return record.has_timestamp_ms() ? record.timestamp_ms() : -1;
}

std::vector<RecordId> IdsOf(
    const google::protobuf::RepeatedPtrField<v1::ReceiveResponse::Delivery>& deliveries) {
  std::vector<RecordId> ids;
  ids.reserve(static_cast<size_t>(deliveries.size()));
  for (const v1::ReceiveResponse::Delivery& one : deliveries) ids.push_back(IdOfDelivery(one));
  return ids;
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

Error TopicReplaced() {
  return {ErrorCode::kFailedPrecondition,
          "The record's topic was deleted, and another topic has its name now."};
}

Error RestoredSinceDelivery() {
  return {ErrorCode::kFailedPrecondition,
          "The cluster was restored from a backup after this delivery. The record is delivered "
          "again if the backup holds it."};
}

Random UnpredictableRandom() {
  std::random_device entropy;
  return Random(uint64_t{entropy()} << 32 | entropy());
}

}  // namespace

QueueWorker::QueueWorker(WorkerContext& context)
    : context_(context),
      feed_(context,
            [this](RecordFeed::DeliveryBatch delivery_batch) {
              OnDeliveries(std::move(delivery_batch));
            }),
      sender_(context, held_, std::bind_front(&QueueWorker::OnAnswer, this)) {}

// ---- the client's requests ----

Status QueueWorker::HandleRequest(const v1::ReceiveRequest& request) {
  if (request.has_subscribe() != context_.queue.empty()) {
    return Invalid("The first message of the stream must have subscribe, and no other.");
  }
  if (request.has_subscribe()) TRY(Subscribe(request.subscribe()));
  if (request.settlements_size() > kMaxInFlight) {
    return Invalid("A message has at most 10,000 settlements.");
  }
  NoteReplacedTopics();
  Settlements to_send;
  Status taken;
  for (const v1::Settlement& one : request.settlements()) {
    if (taken.ok()) taken = HandleSettlement(one, to_send);
  }
  sender_.Send(std::move(to_send), Origin::kClient);
  return taken;
}

Status QueueWorker::Subscribe(const v1::ReceiveRequest::Subscribe& subscribe) {
  TRY(CheckQueueName(subscribe.queue()));
  TRY(CheckLoaded(*context_.shared.broker.metadata()));
  if (subscribe.topics().empty()) return Invalid("subscribe must name a topic.");
  if (subscribe.max_in_flight() < 0 || subscribe.max_in_flight() > kMaxInFlight) {
    return Invalid("max_in_flight must be from 0 to 10,000.");
  }
  if (subscribe.max_work_ms() < 0 || subscribe.max_work_ms() > kLongestWorkMs) {
    return Invalid("max_work_ms must be from 0 to a day.");
  }
  context_.queue = subscribe.queue();
  Random random = UnpredictableRandom();
  context_.worker_id =
      subscribe.worker_id().empty() ? Uuid::Make(random).ToString() : subscribe.worker_id();
  context_.stream_id = static_cast<int64_t>(random.Between(1, uint64_t{1} << 52));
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
  const int64_t named = settlement.delivery_id();
  const HeldDeliveries::Lost* lost = held_.FindLost(id);
  HeldDeliveries::Held* held = held_.Find(id);
  const bool renews = settlement.outcome() == v1::Settlement::RENEW;
  if (named > 0 && restore_mark_ != 0 && DeliveryId::Of(named).restore_mark != restore_mark_) {
    // A renewal gets no answer, because a loss would name the new record at that offset too.
    if (!renews) ReportFailure(settlement, RestoredSinceDelivery());
    if (held != nullptr && held->delivery_id == named) held_.Erase(id);
    return {};
  }
  if (held != nullptr && named != 0 && held->delivery_id != 0 && named != held->delivery_id) {
    // The worker holds a later delivery.
    if (!renews) ReportFailure(settlement, NotHeld());
    return {};
  }
  if (renews) {
    if (held != nullptr) held->since = Now();
    if (held != nullptr || lost != nullptr) return {};
    // A former stream of the worker has delivered it.
    if (IsOfReplacedTopic(settlement)) {
      ReportLost(id, {.is_replaced = true}, TopicReplaced());
    } else if (held_.size() < kMaxInFlight) {
      held_.Put(id, {.since = Now(), .locked_at = {}, .delivery_id = named});
    }
    return {};
  }
  const bool is_overdue = lost != nullptr && lost->is_overdue;
  if ((lost != nullptr && lost->is_replaced) || IsOfReplacedTopic(settlement)) {
    ReportFailure(settlement, TopicReplaced());
  } else if (is_overdue && settlement.outcome() != v1::Settlement::RETURN) {
    ReportFailure(settlement, NotHeld());
  } else if (const Status allowed = CheckDelay(settlement, held); !allowed.ok()) {
    RefuseDelay(settlement, allowed.error());
  } else {
    if (is_overdue) acquire_at_ = AfterNow(kPauseAfterOverdueUs);
    to_send.emplace_back(settlement)
        .set_reason(CutText(settlement.reason(), kMaxFailureReasonBytes));
  }
  held_.Erase(id);
  return {};
}

Status QueueWorker::CheckDelay(const v1::Settlement& settlement,
                               const HeldDeliveries::Held* held) const {
  const bool comes_again = settlement.outcome() == v1::Settlement::RETRY ||
                           settlement.outcome() == v1::Settlement::RETURN;
  if (!comes_again || settlement.delay_ms() == 0) return {};
  const auto topic = context_.shared.broker.metadata()->FindTopic(settlement.topic());
  if (topic == nullptr) return {};
  TRY_ASSIGN(const TopicConfig config, ParseTopicConfig(ValidOverrides(topic->configs)));
  const int64_t now_ms = context_.shared.broker.DateMs();
  const queues::DueDateLimit limit(config, now_ms);
  const int64_t timestamp_ms = held == nullptr ? -1 : held->timestamp_ms;
  const int64_t due_ms = now_ms + settlement.delay_ms();
  if (limit.Allows(timestamp_ms, due_ms)) return {};
  return Invalid("The delay is refused, and the delivery has failed: the job " +
                 limit.Explain(timestamp_ms, due_ms) +
                 ". Raise retention.ms, or choose a shorter delay.");
}

/// Clients forget a job once its settlement is answered. If it were only returned, its worker would
/// take it and postpone it again without a pause, until retention deletes it unnoticed. As a failed
/// delivery it waits for the back-off, and in the end it is dead for this reason.
void QueueWorker::RefuseDelay(const v1::Settlement& settlement, const Error& why) {
  ReportFailure(settlement, why);
  v1::Settlement retry = settlement;
  retry.set_outcome(v1::Settlement::RETRY);
  retry.clear_delay_ms();
  const bool keeps_reason =
      settlement.outcome() == v1::Settlement::RETRY && !settlement.reason().empty();
  retry.set_reason(
      CutText(keeps_reason ? settlement.reason() : why.message, kMaxFailureReasonBytes));
  sender_.Send({std::move(retry)}, Origin::kNode);
}

bool QueueWorker::IsOfReplacedTopic(const v1::Settlement& settlement) const {
  const auto key = topic_keys_.find(settlement.topic());
  return settlement.delivery_id() > 0 && key != topic_keys_.end() &&
         DeliveryId::Of(settlement.delivery_id()).topic_key < key->second;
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
  if (const auto& id = last_delivery_.id(); id && held_.Find(*id) == nullptr) last_delivery_.End();
  if (held_.size() == 1) {
    if (auto alone = last_delivery_.Release()) Deliver(*std::move(alone));
  }
  if (last_delivery_.id() || context_.outbox.deliveries_size() > 0 || Now() < acquire_at_) return;
  feed_.Acquire(max_in_flight_ - static_cast<int32_t>(held_.room_taken()));
}

/// A settlement names a topic and an offset, and a topic that is created again repeats both.
void QueueWorker::NoteReplacedTopics() {
  const uint64_t version = context_.shared.broker.metadata()->version;
  if (!heartbeat_.topics || std::exchange(metadata_version_, version) == version) return;
  restore_mark_ = DeliveryId::RestoreMarkOf(*context_.shared.broker.metadata());
  for (const std::string& topic : *heartbeat_.topics) {
    const std::optional<GroupId> key = context_.KeyOfTopic(topic);
    if (!key) continue;
    GroupId& known = topic_keys_.try_emplace(topic, *key).first->second;
    if (std::exchange(known, *key) == *key) continue;
    for (const RecordId& id : held_.OnTopicReplaced(topic)) {
      ReportLost(id, {.is_replaced = true}, TopicReplaced());
    }
  }
}

void QueueWorker::OnDeliveries(RecordFeed::DeliveryBatch delivery_batch) {
  NoteReplacedTopics();
  sender_.Send(SettlementsOf(delivery_batch.unreadable, v1::Settlement::RETRY), Origin::kNode);
  auto& deliveries = delivery_batch.deliveries;
  if (deliveries.empty()) return;
  const RecordId first = IdOfDelivery(deliveries[0]);
  const bool is_last =
      delivery_batch.is_suspect && deliveries[0].delivery_count() >= Config().delivery_limit;
  const bool is_too_busy = is_last && held_.size() > 0 && !last_delivery_.MayWait(Now());
  const auto key = topic_keys_.find(first.where.topic);
  const bool is_outdated = key == topic_keys_.end() || key->second != delivery_batch.topic_key;
  if (is_leaving_ || is_too_busy || is_outdated) return Return(IdsOf(deliveries));
  int kept = 0;
  for (int i = 0; i < deliveries.size(); ++i) {
    const RecordId id = IdOfDelivery(deliveries[i]);
    if (const auto* lost = held_.FindLost(id); lost != nullptr && lost->is_replaced) {
      ambiguous_.push_back(id);
      continue;
    }
    deliveries[i].set_delivery_id(
        DeliveryId{key->second, deliveries[i].delivery_count(), restore_mark_}.number());
    held_.Put(id, {Now(), Now(), deliveries[i].delivery_id(), TimestampOf(deliveries[i].record())});
    deliveries.SwapElements(kept++, i);
  }
  deliveries.DeleteSubrange(kept, deliveries.size() - kept);
  if (kept == 0) return;
  if (!is_last) return Deliver(std::move(delivery_batch));
  last_delivery_.Withhold(first, std::move(delivery_batch));
}

QueueConfig QueueWorker::Config() const {
  const auto queue = FindQueue(*context_.shared.broker.metadata(), context_.queue);
  return queue == nullptr ? QueueConfig() : queue->config;
}

void QueueWorker::Deliver(RecordFeed::DeliveryBatch delivery_batch) {
  context_.outbox_share = context_.shared.consume_bytes.ShareOf(context_.admission.caller().host);
  context_.outbox_share.GrowTo(delivery_batch.bytes);
  for (v1::ReceiveResponse::Delivery& one : delivery_batch.deliveries) {
    HeldDeliveries::Held* held = held_.Find(IdOfDelivery(one));
    if (held != nullptr) held->since = Now();
    *context_.outbox.add_deliveries() = std::move(one);
  }
}

// ---- settlements ----

void QueueWorker::OnAnswer(const v1::Settlement& settlement, Origin origin, TimePoint sent_at,
                           const Status& outcome) {
  if (origin == Origin::kClient) {
    if (!outcome.ok()) return ReportFailure(settlement, outcome.error());
    *context_.outbox.add_settled()->mutable_settlement() = settlement;
    return;
  }
  HeldDeliveries::Held* held = held_.Find(IdOf(settlement));
  // It may have been settled and delivered again meanwhile.
  if (settlement.outcome() != v1::Settlement::RENEW || held == nullptr ||
      held->locked_at > sent_at) {
    return;
  }
  if (outcome.ok()) {
    held->locked_at = sent_at;
  } else if (outcome.error().code == ErrorCode::kFailedPrecondition) {
    ReportLost(IdOf(settlement), {}, NotHeld());
  }
}

void QueueWorker::ReportLost(const RecordId& id, HeldDeliveries::Lost lost, const Error& why) {
  // The client knows nothing of a record that is withheld.
  if (last_delivery_.is_withheld() && last_delivery_.id() == id) return held_.Erase(id);
  held_.Lose(id, lost);
  ReportFailure(SettlementOf(id, v1::Settlement::OUTCOME_UNSPECIFIED), why);
}

void QueueWorker::ReportFailure(const v1::Settlement& settlement, const Error& why) {
  v1::ReceiveResponse::Settled& settled = *context_.outbox.add_settled();
  *settled.mutable_settlement() = settlement;
  settled.mutable_settlement()->clear_reason();
  *settled.mutable_error() = DetailOf(why, nullptr, context_.shared.broker);
}

void QueueWorker::Return(const std::vector<RecordId>& ids) {
  sender_.Send(SettlementsOf(ids, v1::Settlement::RETURN), Origin::kNode);
}

/// A renewal with a delay shortens a lock (DeliveryTable::Acknowledge). A leader of release 2c728e0
/// ignores the delay, so there the lock runs out after its whole duration.
void QueueWorker::LetLocksRunOut(const std::vector<RecordId>& ids) {
  Settlements settlements = SettlementsOf(ids, v1::Settlement::RENEW);
  for (v1::Settlement& one : settlements) one.set_delay_ms(kGraceMs);
  sender_.Send(std::move(settlements), Origin::kNode);
}

// ---- time ----

void QueueWorker::OnTick() {
  if (is_leaving_ || context_.queue.empty()) return;
  if (Now() >= heartbeat_at_) Heartbeat();
  feed_.OnTick();
  NoteReplacedTopics();
  Return(std::exchange(ambiguous_, {}));
  if (held_.size() > 0) MaintainLocks();
}

void QueueWorker::MaintainLocks() {
  using Held = HeldDeliveries::Held;
  const QueueConfig config = Config();
  const int64_t lock_us = config.lock_ms * 1000;
  const int64_t work_us = config.allows_renewal ? max_work_us_ : std::min(max_work_us_, lock_us);
  if (const auto& id = last_delivery_.id(); id && last_delivery_.is_withheld()) {
    const Held* held = held_.Find(*id);
    const int64_t wait_us = std::min(work_us / 2, last_delivery_.longest_wait_us());
    if (held != nullptr && held->since < AfterNow(-wait_us)) {
      last_delivery_.OnWaitedInVain(Now());
      held_.Erase(*id);
      Return({*id});
    }
  }
  const std::vector<RecordId> overdue = held_.OlderThan(&Held::since, AfterNow(-work_us));
  for (const RecordId& id : overdue) {
    ReportLost(id, {.is_overdue = true},
               {ErrorCode::kFailedPrecondition,
                "The record was not settled in time, and another worker may get it; renew it, or "
                "raise max_work_ms."});
  }
  LetLocksRunOut(overdue);
  if (!config.allows_renewal || sender_.renewals() > kMaxInFlight) return;
  const TimePoint stale = AfterNow(-std::min(lock_us / 3, kLongestRenewalUs));
  const std::vector<RecordId> renewed = held_.OlderThan(&Held::locked_at, stale);
  sender_.Send(SettlementsOf(renewed, v1::Settlement::RENEW), Origin::kNode);
}

void QueueWorker::Leave(std::optional<v1::Settlement::Outcome> outcome) {
  if (std::exchange(is_leaving_, true) || context_.queue.empty()) return;
  feed_.Assign({});
  std::vector<RecordId> unseen = IdsOf(context_.outbox.deliveries());
  context_.outbox.clear_deliveries();
  if (const auto& id = last_delivery_.id(); id && last_delivery_.is_withheld()) {
    unseen.push_back(*id);
  }
  for (const RecordId& id : unseen) held_.Erase(id);
  Return(unseen);
  Return(ambiguous_);
  if (!outcome) return;
  const std::vector<RecordId> rest =
      held_.OlderThan(&HeldDeliveries::Held::since, TimePoint::max());
  *outcome == v1::Settlement::RETURN ? Return(rest) : LetLocksRunOut(rest);
  is_signing_off_ = true;
  context_.shared.broker.queues().Heartbeat(
      {context_.queue, context_.worker_id, QueueHeartbeat::kLeaves},
      context_.OnStrand<QueueAssignment>(
          [this](const QueueAssignment&) { is_signing_off_ = false; }));
}

}  // namespace jangada::server::grpc_api
