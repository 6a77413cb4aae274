#include "server/grpc/queues/settlement_sender.h"

#include <map>
#include <set>
#include <utility>

#include "base/steps.h"
#include "server/grpc/queues/delivery_id.h"
#include "server/grpc/queues/outcomes.h"

namespace jangada::server::grpc_api {
namespace {

/// A leader that hands over keeps the locks, and its successor is known within moments.
constexpr int64_t kFollowLeaderUs = 3'000'000;
constexpr int64_t kFollowPauseUs = 20'000;

bool Continues(const Acknowledgement& last, const Acknowledgement& next) {
  return last.offsets.end == next.offsets.first && last.type == next.type &&
         last.delay_ms == next.delay_ms && last.delivery_count == next.delivery_count &&
         last.is_by_node == next.is_by_node && last.reason == next.reason;
}

}  // namespace

bool SettlementSender::Sending::renews() const {
  return settlements.front().outcome() == v1::Settlement::RENEW &&
         !settlements.front().has_delay_ms();
}

void SettlementSender::Send(Settlements settlements, Origin origin) {
  std::map<TopicPartition, Settlements> by_partition;
  for (v1::Settlement& one : settlements) by_partition[IdOf(one).where].push_back(std::move(one));
  for (auto& [where, some] : by_partition) {
    SendToLeader({std::move(some), origin, context_.KeyOfTopic(where.topic), Now()});
  }
}

void SettlementSender::SendToLeader(Sending sending) {
  AcknowledgeRecords request{context_.WorkerAt(IdOf(sending.settlements.front()).where)};
  std::vector<Acknowledgement>& list = request.acknowledgements;
  for (const v1::Settlement& one : sending.settlements) {
    Acknowledgement next{.offsets = {one.offset(), one.offset() + 1},
                         .type = AcknowledgeTypeOf(one.outcome()),
                         .delivery_count = DeliveryId::Of(one.delivery_id()).delivery_count,
                         .reason = one.reason()};
    if (one.has_delay_ms()) next.delay_ms = one.delay_ms();
    if (sending.origin == Origin::kNode) {
      const HeldDeliveries::Held* held = held_.Find(IdOf(one));
      next.is_by_node = held == nullptr || !held->is_unclaimed();
    }
    if (!list.empty() && Continues(list.back(), next)) {
      ++list.back().offsets.end;
    } else {
      list.push_back(std::move(next));
    }
  }
  size_t& under_way = sending.renews() ? renewals_ : others_;
  under_way += sending.settlements.size();
  auto on_answer = [this, &under_way,
                    sending = std::move(sending)](const Result<Acknowledged>& answer) mutable {
    under_way -= sending.settlements.size();
    OnAcknowledged(std::move(sending), answer);
  };
  context_.leaders.Acknowledge(std::move(request),
                               context_.OnStrand<Result<Acknowledged>>(std::move(on_answer)));
}

void SettlementSender::OnAcknowledged(Sending sending, const Result<Acknowledged>& answer) {
  const bool has_moved = !answer.ok() && answer.error().code == ErrorCode::kNotLeader;
  if (has_moved && sending.renews()) return;  // they are repeated anyway
  if (has_moved && MicrosUntil(sending.began) > -kFollowLeaderUs) {
    others_ += sending.settlements.size();
    return RunAfter(kFollowPauseUs,
                    context_.OnStrand<>([this, sending = std::move(sending)]() mutable {
                      others_ -= sending.settlements.size();
                      SendAgain(std::move(sending));
                    }));
  }
  std::set<int64_t> not_held;
  for (const OffsetRange& range : answer.ok() ? answer->not_held : std::vector<OffsetRange>()) {
    for (int64_t offset = range.first; offset < range.end; ++offset) not_held.insert(offset);
  }
  const bool are_lost =
      has_moved || (!answer.ok() && answer.error().code == ErrorCode::kUnknownTopic);
  for (const v1::Settlement& one : sending.settlements) {
    const bool is_lost = are_lost || not_held.contains(one.offset());
    on_answer_(one, sending.origin, sending.began,
               is_lost ? Status(NotHeld()) : WithoutValue(answer));
  }
}

/// A leader that took over without the locks may have delivered a record to this worker again.
void SettlementSender::SendAgain(Sending sending) {
  const bool is_replaced =
      context_.KeyOfTopic(sending.settlements.front().topic()) != sending.topic_key;
  for (v1::Settlement& one : std::exchange(sending.settlements, {})) {
    const HeldDeliveries::Held* held = held_.Find(IdOf(one));
    if (is_replaced || (held != nullptr && held->since > sending.began)) {
      on_answer_(one, sending.origin, sending.began, NotHeld());
    } else {
      sending.settlements.push_back(std::move(one));
    }
  }
  if (!sending.settlements.empty()) SendToLeader(std::move(sending));
}

}  // namespace jangada::server::grpc_api
