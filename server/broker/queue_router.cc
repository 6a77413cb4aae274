#include "server/broker/queue_router.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "server/broker/limits.h"

namespace jangada::server {
namespace {

constexpr size_t kOrdersAtOnce = 32;
/// Orders are given up when none has succeeded for so long.
constexpr int64_t kOrderPatienceUs = 3'000'000;
constexpr int64_t kOrderPauseUs = 20'000;
/// A heartbeat may wait for the controller, and then for the orders that open its partitions.
constexpr int64_t kQueueHeartbeatUs = kDefaultCallUs;

}  // namespace

/// It belongs to home().
struct QueueRouter::Orders {
  std::vector<QueueOrder> all;
  std::vector<Callback<Result<QueueOutcome>>> replies;
  size_t begun = 0;
  int64_t give_up_at_us = 0;
};

QueueRouter::QueueRouter(Context context, Answerer answer_here)
    : context_(std::move(context)), answer_here_(std::move(answer_here)) {
  context_.replicas.SetQueueHost(this);
}

void QueueRouter::Ask(NodeId node, queue_calls::Question question, Callback<Result<Bytes>> done) {
  if (node == context_.broker.self()) return answer_here_(std::move(question), std::move(done));
  const bool is_survey = std::holds_alternative<queue_calls::SurveyQuestion>(question);
  context_.transport.Call(node, queue_calls::Encode(question),
                          is_survey ? kForwardTryUs : kQueueHeartbeatUs, std::move(done));
}

// ---- orders ----

void QueueRouter::OrderAll(std::vector<QueueOrder> orders,
                           Callback<std::vector<Result<QueueOutcome>>> done) {
  const auto work = std::make_shared<Orders>();
  work->replies = Gather<Result<QueueOutcome>>(orders.size(), std::move(done));
  work->all = std::move(orders);
  home().Post([this, work] {
    work->give_up_at_us = home().NowUs() + kOrderPatienceUs;
    for (size_t i = 0; i < kOrdersAtOnce; ++i) OrderNext(work);
  });
}

void QueueRouter::OrderNext(const std::shared_ptr<Orders>& orders) {
  if (orders->begun < orders->all.size()) TryOrder(orders, orders->begun++);
}

void QueueRouter::TryOrder(const std::shared_ptr<Orders>& orders, size_t place) {
  const auto on_outcome = [this, orders, place](Result<QueueOutcome> outcome) {
    const int64_t now_us = home().NowUs();
    if (outcome.ok()) orders->give_up_at_us = now_us + kOrderPatienceUs;
    const ErrorCode code = outcome.ok() ? ErrorCode::kInternal : outcome.error().code;
    const bool may_pass = code == ErrorCode::kNotLeader || code == ErrorCode::kUnavailable ||
                          code == ErrorCode::kUnknownTopic;
    if (may_pass && now_us < orders->give_up_at_us) {
      home().After(kOrderPauseUs, [this, orders, place] { TryOrder(orders, place); });
      return;
    }
    orders->replies[place](std::move(outcome));
    OrderNext(orders);
  };
  const auto on_answer = [this, on_outcome](const Result<Bytes>& answer) {
    home().Post([on_outcome, outcome = queue_calls::OutcomeIn(answer)] { on_outcome(outcome); });
  };
  const QueueOrder& order = orders->all[place];
  const std::optional<NodeId> leader = context_.broker.LeaderOf(order.where);
  if (!leader) return on_answer(Error{ErrorCode::kUnavailable, "there is none"});
  Ask(*leader, order, on_answer);
}

// ---- for partitions ----

template <class Answer>
Callback<Answer> QueueRouter::OnShardOf(GroupId group, Callback<Answer> done) const {
  Executor& shard = context_.replicas.HostOf(group).shard();
  return [&shard, done = std::move(done)](Answer answer) mutable {
    shard.Post([answer = std::move(answer), done = std::move(done)]() mutable {
      done(std::move(answer));
    });
  };
}

void QueueRouter::AwaitCurrentMetadata(GroupId from, Callback<Status> done) {
  context_.await_current_metadata(kForwardTryUs, OnShardOf(from, std::move(done)));
}

void QueueRouter::AllocateProducerId(GroupId from, Callback<Result<int64_t>> done) {
  context_.broker.InitProducer(
      [done = OnShardOf(from, std::move(done))](const Result<ProducerIdentity>& id) mutable {
        id.ok() ? done(id->producer_id) : done(id.error());
      });
}

void QueueRouter::SendDeadLetters(GroupId from, GroupId target, Bytes batch,
                                  Callback<Status> done) {
  auto on_answer = [done = OnShardOf(from, std::move(done))](const Result<Bytes>& answer) mutable {
    const Result<QueueOutcome> outcome = queue_calls::OutcomeIn(answer);
    done(outcome.ok() ? Status() : Status(outcome.error()));
  };
  const auto leader = context_.leaders.Find(target);
  if (!leader) return on_answer(Error{ErrorCode::kUnavailable, "there is none"});
  Ask(leader->leader, queue_calls::Letters{target, std::move(batch)}, std::move(on_answer));
}

}  // namespace jangada::server
