#include "client/queues/delivery_ledger.h"

#include <utility>

namespace jangada::client {
namespace {

RecordPlace PlaceOf(const QueueDelivery& delivery) {
  return {delivery.where, delivery.record.offset};
}

bool FinishesRecord(const Settlement& settlement) {
  return settlement.outcome == Settlement::Outcome::kAccept ||
         settlement.outcome == Settlement::Outcome::kReject;
}

Error NoLongerHeld() {
  return {ErrorCode::kFailedPrecondition,
          "the worker no longer holds this delivery: it was lost, or is settled already"};
}

}  // namespace

std::future<Status> SettledAtOnce(Status status) {
  std::promise<Status> promise;
  promise.set_value(std::move(status));
  return promise.get_future();
}

// ---- for the program ----

std::optional<QueueDelivery> DeliveryLedger::HandOut() {
  for (auto next = unseen_.begin(); next != unseen_.end();) {
    const auto one = next++;
    const RecordPlace place = PlaceOf(one->second);
    if (unanswered_.contains(place)) continue;
    if (!held_.at(place).lost) return std::move(unseen_.extract(one).mapped());
    // It was lost while an earlier settlement of its place was under way.
    Enqueue({place, Settlement::Outcome::kReturn}, std::nullopt);
  }
  return std::nullopt;
}

const DeliveryLedger::Held* DeliveryLedger::Find(const QueueDelivery& delivery) const {
  const auto held = held_.find(PlaceOf(delivery));
  const bool is_same = held != held_.end() && held->second.ticket == delivery.ticket &&
                       !unseen_.contains(delivery.ticket);
  return is_same ? &held->second : nullptr;
}

/// That of a lost record is sent too, since the node keeps its room until then.
std::future<Status> DeliveryLedger::Settle(const QueueDelivery& delivery, Settlement settlement) {
  if (Find(delivery) == nullptr) return SettledAtOnce(NoLongerHeld());
  std::promise<Status> promise;
  std::future<Status> future = promise.get_future();
  settlement.place = PlaceOf(delivery);
  Enqueue(std::move(settlement), std::move(promise));
  return future;
}

Status DeliveryLedger::Renew(const QueueDelivery& delivery) {
  const Held* held = Find(delivery);
  if (held == nullptr) return NoLongerHeld();
  if (held->lost) return *held->lost;
  renewals_.insert(PlaceOf(delivery));
  return {};
}

void DeliveryLedger::RetrySeen() {
  for (const auto& [place, held] : std::map(held_)) {
    if (unseen_.contains(held.ticket)) continue;
    Enqueue({place, Settlement::Outcome::kRetry}, std::nullopt);
  }
}

void DeliveryLedger::Enqueue(Settlement settlement, std::optional<std::promise<Status>> promise) {
  const RecordPlace& place = settlement.place;
  if (const auto held = held_.extract(place)) {
    unseen_.erase(held.mapped().ticket);
    settlement.delivery_id = held.mapped().delivery_id;
  }
  renewals_.erase(place);
  if (unanswered_.emplace(place, Unanswered{settlement, std::move(promise)}).second) {
    unsent_.push_back(place);
  }
}

// ---- for the stream ----

std::vector<Settlement> DeliveryLedger::TakeOutgoing(size_t most) {
  std::vector<Settlement> outgoing;
  while (outgoing.size() < most && !renewals_.empty()) {
    const RecordPlace place = renewals_.extract(renewals_.begin()).value();
    outgoing.push_back({.place = place,
                        .outcome = Settlement::Outcome::kRenew,
                        .delivery_id = held_.at(place).delivery_id});
  }
  for (; outgoing.size() < most && !unsent_.empty(); unsent_.pop_front()) {
    const auto found = unanswered_.find(unsent_.front());
    if (found == unanswered_.end() || found->second.state != Unanswered::State::kUnsent) continue;
    found->second.state = Unanswered::State::kSent;
    outgoing.push_back(found->second.settlement);
  }
  return outgoing;
}

void DeliveryLedger::OnDelivery(QueueDelivery delivery) {
  const RecordPlace place = PlaceOf(delivery);
  // To repeat a retry now would spend the new delivery on the failure of the old one.
  if (const auto earlier = unanswered_.find(place);
      earlier != unanswered_.end() && earlier->second.state != Unanswered::State::kSent &&
      !FinishesRecord(earlier->second.settlement)) {
    (void)Fail(earlier->second, NoLongerHeld());
    unanswered_.erase(earlier);
  }
  Held& held = held_[place];
  if (held.ticket != 0 && !held.lost) NoteMishap(place, "was lost: it was delivered again");
  renewals_.erase(place);
  unseen_.erase(held.ticket);
  held = {.ticket = ++tickets_, .delivery_id = delivery.id};
  delivery.ticket = held.ticket;
  unseen_.emplace(held.ticket, std::move(delivery));
}

void DeliveryLedger::OnLost(const RecordPlace& place, const Error& why) {
  const auto found = held_.find(place);
  if (found == held_.end() || found->second.lost) return;
  NoteMishap(place, "was lost: " + why.message);
  // If the node hears at once that the program has not seen it, the delivery does not count.
  if (unseen_.contains(found->second.ticket) && !unanswered_.contains(place)) {
    return Enqueue({place, Settlement::Outcome::kReturn}, std::nullopt);
  }
  found->second.lost = why;
  renewals_.erase(place);
}

void DeliveryLedger::OnAnswer(const RecordPlace& place, const std::optional<Failure>& failure) {
  const auto found = unanswered_.find(place);
  if (found == unanswered_.end() || found->second.state != Unanswered::State::kSent) return;
  Unanswered& one = found->second;
  if (failure) {
    one.state = Unanswered::State::kAwaitsTick;
    one.maybe_done = one.maybe_done || failure->fate_unknown;
    if (failure->retriable) return;
    (void)Fail(one, failure->error);
  } else if (one.promise) {
    one.promise->set_value({});
  }
  const bool is_finished = !failure && FinishesRecord(one.settlement);
  unanswered_.erase(found);
  // The settlement has crossed a later delivery, which the program must not see.
  if (is_finished && held_.contains(place)) {
    Enqueue({place, Settlement::Outcome::kReturn}, std::nullopt);
  }
}

void DeliveryLedger::OnStreamEnded(bool has_returned_unseen) {
  unsent_.clear();
  for (auto& [place, one] : unanswered_) {
    one.maybe_done = one.maybe_done || one.state == Unanswered::State::kSent;
    one.state = Unanswered::State::kUnsent;
    unsent_.push_back(place);
  }
  for (const auto& [place, held] : std::map(held_)) {
    const bool is_unseen = unseen_.contains(held.ticket);
    if (held.lost || (is_unseen && has_returned_unseen)) {
      unseen_.erase(held.ticket);
      renewals_.erase(place);
      held_.erase(place);
    } else if (is_unseen) {  // its lock may be gone by the time that the program asks for it
      Enqueue({place, Settlement::Outcome::kReturn}, std::nullopt);
    } else {
      renewals_.insert(place);
    }
  }
}

void DeliveryLedger::OnTick(int64_t now_us, const std::string& trouble) {
  for (auto next = unanswered_.begin(); next != unanswered_.end();) {
    const auto entry = next++;
    Unanswered& one = entry->second;
    if (!one.deadline_us) one.deadline_us = now_us + settle_timeout_us_;
    if (now_us >= *one.deadline_us) {
      (void)Fail(one,
                 {ErrorCode::kUnavailable,
                  trouble.empty() ? "the partition's leader did not answer in time" : trouble});
      // One that is sent stays, or its answer might be taken for that of a later settlement.
      if (one.state != Unanswered::State::kSent) unanswered_.erase(entry);
    } else if (one.state == Unanswered::State::kAwaitsTick) {
      one.state = Unanswered::State::kUnsent;
      unsent_.push_back(entry->first);
    }
  }
}

Status DeliveryLedger::Abandon(const Error& why) {
  Status worst;
  for (auto& [place, one] : unanswered_) {
    const Status failed = Fail(one, why);
    if (!failed.ok() && (worst.ok() || failed.error().code == ErrorCode::kTimeout)) worst = failed;
  }
  held_.clear();
  unseen_.clear();
  unanswered_.clear();
  unsent_.clear();
  renewals_.clear();
  return worst;
}

/// Returns what the program was told; ok: it awaits nothing.
Status DeliveryLedger::Fail(Unanswered& unanswered, const Error& why) {
  if (!unanswered.promise) return {};
  const bool maybe_done = unanswered.maybe_done || unanswered.state == Unanswered::State::kSent;
  NoteMishap(unanswered.settlement.place,
             (maybe_done ? "may not be settled: " : "is not settled: ") + why.message);
  Error error = why;
  if (maybe_done) {
    error = {ErrorCode::kTimeout, "the settlement may have been written: " + why.message};
  } else if (why.code == ErrorCode::kTimeout) {
    error.code = ErrorCode::kUnavailable;
  }
  unanswered.promise->set_value(error);
  unanswered.promise.reset();
  return error;
}

void DeliveryLedger::NoteMishap(const RecordPlace& place, const std::string& what) {
  if (mishaps_++ > 0) return;
  first_mishap_ = "offset " + std::to_string(place.offset) + " of partition " +
                  std::to_string(place.where.partition) + " of " + place.where.topic + " " + what;
}

std::string DeliveryLedger::TakeWarning() {
  const int64_t more = std::exchange(mishaps_, 0) - 1;
  return std::exchange(first_mishap_, {}) +
         (more > 0 ? " (and " + std::to_string(more) + " more)" : "");
}

}  // namespace jangada::client
