#include "server/partition/queues/delivery_table.h"

#include <algorithm>

namespace jangada::server::queues {
namespace {

/// At most this many runs become available in one turn, which keeps the turn short.
constexpr int kMostDueRunsOfTurn = 2'000;
/// A due date below this is a delay that has not begun yet, because the date was unknown.
constexpr int64_t kFirstDateMs = kMaxQueueDelayMs + 2;

/// In so many last attempts an abandoned record is a suspect.
constexpr int64_t kSuspectAttempts = 2;
constexpr int64_t kSuspectsPauseUs = 250'000;
/// Above every delivery count.
constexpr int64_t kFirstRankOfAbandoned = int64_t{1} << 32;

/// Available runs are sorted by this. The suspects come last, whatever the delivery limit is.
int64_t RankOf(const DeliveryTable::InFlightState& in_flight) {
  return (in_flight.was_abandoned ? kFirstRankOfAbandoned : 0) + in_flight.delivery_count;
}

std::pair<int64_t, int64_t> OrderOf(OffsetRange range,
                                    const DeliveryTable::InFlightState& in_flight) {
  return {in_flight.state == RecordState::kAvailable ? RankOf(in_flight) : in_flight.until,
          range.first};
}

}  // namespace

void DeliveryTable::Index::Add(OffsetRange range, const InFlightState& in_flight) {
  OfState& state = states.at(static_cast<size_t>(in_flight.state));
  state.order.insert(OrderOf(range, in_flight));
  state.records += range.size();
}

void DeliveryTable::Index::Remove(OffsetRange range, const InFlightState& in_flight) {
  OfState& state = states.at(static_cast<size_t>(in_flight.state));
  state.order.erase(OrderOf(range, in_flight));
  state.records -= range.size();
}

DeliveryTable::DeliveryTable(const QueueState& state, int64_t log_start_offset,
                             const QueueConfig& config)
    : config_(config), next_(state.next), log_start_offset_(log_start_offset) {
  for (const auto& [first, run] : state.unfinished.runs()) {
    Place(run.offsets, run.value, {.was_abandoned = run.value.delivery_count > 0});
  }
  next_ = std::max(next_, log_start_offset);
}

// ---- queries ----

const DeliveryTable::Run* DeliveryTable::First(RecordState state) const {
  const auto& order = Of(state).order;
  return order.empty() ? nullptr : &runs_.runs().at(order.begin()->second);
}

int64_t DeliveryTable::FirstRankOfSuspects() const {
  return kFirstRankOfAbandoned + std::max<int64_t>(1, config_.delivery_limit - kSuspectAttempts);
}

bool DeliveryTable::IsSuspect(const InFlightState& in_flight) const {
  return RankOf(in_flight) >= FirstRankOfSuspects();
}

const DeliveryTable::Run* DeliveryTable::LastAvailable() const {
  const auto& order = Of(RecordState::kAvailable).order;
  const Run* last = nullptr;
  for (const int64_t end_rank : {kFirstRankOfAbandoned, FirstRankOfSuspects()}) {
    const auto end = order.lower_bound({end_rank, 0});
    if (end == order.begin()) continue;
    const Run& run = runs_.runs().at(std::prev(end)->second);
    if (last == nullptr || run.value.delivery_count > last->value.delivery_count) last = &run;
  }
  return last;
}

const DeliveryTable::Run* DeliveryTable::FindAvailable(int64_t from_rank, int64_t to_rank,
                                                       int64_t offset) const {
  const auto& order = Of(RecordState::kAvailable).order;
  auto found = order.lower_bound({from_rank, offset});
  while (found != order.end() && found->second < offset) {
    found = order.lower_bound({found->first, offset});
  }
  if (found == order.end() || found->first >= to_rank) return nullptr;
  return &runs_.runs().at(found->second);
}

const DeliveryTable::Run* DeliveryTable::FirstAvailableFrom(int64_t offset) const {
  return FindAvailable(0, FirstRankOfSuspects(), offset);
}

const DeliveryTable::Run* DeliveryTable::FirstSuspectFrom(int64_t offset) const {
  return FindAvailable(FirstRankOfSuspects(), INT64_MAX, offset);
}

int64_t DeliveryTable::start_offset() const {
  return runs_.empty() ? next_ : runs_.runs().begin()->first;
}

DeliveryTable::Oldest DeliveryTable::OldestDue() const {
  Oldest oldest{next_, std::nullopt};
  for (const RecordState state : {RecordState::kAvailable, RecordState::kAcquired}) {
    for (const auto& [order, first] : Of(state).order) {
      if (const int64_t due_ms = runs_.runs().at(first).value.fell_due_ms; due_ms > 0) {
        oldest.fell_due_ms = std::min(oldest.fell_due_ms.value_or(due_ms), due_ms);
      } else {
        oldest.undelayed_offset = std::min(oldest.undelayed_offset, first);
      }
    }
  }
  oldest.undelayed_offset = std::max(oldest.undelayed_offset, log_start_offset_);
  return oldest;
}

std::vector<int64_t> DeliveryTable::ArchivingOffsets(size_t most) const {
  std::vector<int64_t> offsets;
  for (const auto& [order, first] : Of(RecordState::kArchiving).order) {
    const int64_t end = runs_.runs().at(first).offsets.end;
    for (int64_t offset = first; offset < end; ++offset) {
      if (offsets.size() == most) return offsets;
      offsets.push_back(offset);
    }
  }
  return offsets;
}

// ---- acquiring ----

void DeliveryTable::Lock(OffsetRange offsets, InFlightState before, const std::string& member,
                         int64_t now_us) {
  next_ = std::max(next_, offsets.end);
  before.state = RecordState::kAcquired;
  before.until = now_us + config_.lock_ms * 1000;
  before.member = member;
  runs_.Put(offsets, std::move(before));
}

void DeliveryTable::Delay(OffsetRange offsets, int64_t due_ms) {
  next_ = std::max(next_, offsets.end);
  Put(offsets, {.due_ms = std::max(due_ms, kFirstDateMs)}, {});
}

void DeliveryTable::Skip(OffsetRange offsets) {
  next_ = std::max(next_, offsets.end);
  Finish(offsets, Change::Kind::kSkip);
}

void DeliveryTable::MakeDueAvailable(int64_t date_ms, ClockReading now) {
  for (int count = 0; count < kMostDueRunsOfTurn; ++count) {
    const Run* due = First(RecordState::kDelayed);
    if (due == nullptr || due->value.until > date_ms) return;
    if (due->value.until < kFirstDateMs) {
      Put(due->offsets, {due->value.delivery_count, now.date_ms + due->value.until}, due->value);
    } else {
      runs_.Put(due->offsets, {.was_abandoned = due->value.was_abandoned,
                               .delivery_count = due->value.delivery_count,
                               .fell_due_ms = due->value.until});
    }
  }
}

// ---- acknowledging and releasing ----

void DeliveryTable::Acknowledge(const std::string& member, const Acknowledgement& acknowledgement,
                                ClockReading now, std::vector<OffsetRange>* not_held) {
  OffsetRange rest = acknowledgement.offsets;
  const auto refuse = [&](OffsetRange offsets) {
    if (!offsets.empty() && acknowledgement.type != AcknowledgeType::kGap)
      not_held->push_back(offsets);
  };
  // No member holds more, and a longer range would make this walk all runs.
  const bool is_plausible = rest.size() <= records(RecordState::kAcquired) + (int64_t{1} << 14);
  for (const Run& run : runs_.Within(is_plausible ? rest : OffsetRange())) {
    if (run.value.state != RecordState::kAcquired || run.value.member != member) continue;
    refuse({rest.first, run.offsets.first});
    rest.first = run.offsets.end;
    AcknowledgeHeld(run, acknowledgement, now);
  }
  refuse(rest);
}

void DeliveryTable::AcknowledgeHeld(const Run& held, const Acknowledgement& acknowledgement,
                                    ClockReading now) {
  switch (acknowledgement.type) {
    case AcknowledgeType::kGap: return Finish(held.offsets, Change::Kind::kSkip);
    case AcknowledgeType::kAccept: return Finish(held.offsets, Change::Kind::kAccept);
    case AcknowledgeType::kRelease: {
      Run released = held;
      released.value.was_abandoned = false;
      return Fail(released, acknowledgement.delay_ms, now);
    }
    case AcknowledgeType::kReject: return BeginArchiving(held, DeadLetterReason::kRejected);
    case AcknowledgeType::kRenew: return Renew(held, acknowledgement.delay_ms, now.us);
    case AcknowledgeType::kReturn:
      if (IsSuspect(held.value)) suspects_wait_until_us_ = now.us + kSuspectsPauseUs;
      return Place(held.offsets, {.delivery_count = held.value.delivery_count}, held.value);
  }
}

void DeliveryTable::Renew(Run held, std::optional<int64_t> within_ms, int64_t now_us) {
  held.value.until = within_ms ? std::min(held.value.until, now_us + *within_ms * 1000)
                               : now_us + config_.lock_ms * 1000;
  runs_.Put(held.offsets, std::move(held.value));
}

void DeliveryTable::Abandon(Run held, ClockReading now) {
  held.value.was_abandoned = true;
  Fail(held, std::nullopt, now);
}

void DeliveryTable::ReleaseAllOf(const std::string& member, ClockReading now) {
  std::vector<Run> held;
  for (const auto& [until, first] : Of(RecordState::kAcquired).order) {
    const Run& run = runs_.runs().at(first);
    if (run.value.member == member) held.push_back(run);
  }
  for (const Run& run : held) Abandon(run, now);
}

void DeliveryTable::ExpireLocks(ClockReading now) {
  while (const Run* held = First(RecordState::kAcquired)) {
    if (held->value.until > now.us) return;
    Abandon(*held, now);
  }
}

void DeliveryTable::UnlockAll() {
  while (const Run* held = First(RecordState::kAcquired)) {
    Place(held->offsets, {.delivery_count = held->value.delivery_count}, held->value);
  }
}

void DeliveryTable::IgnoreDueDates() {
  for (const Run& run : runs_.Within({0, next_})) {
    if (run.value.state == RecordState::kDelayed && run.value.delivery_count == 0)
      Put(run.offsets, {}, {});
  }
}

void DeliveryTable::Fail(const Run& held, std::optional<int64_t> delay_ms, ClockReading now) {
  const int32_t delivery_count = held.value.delivery_count + 1;
  if (delivery_count >= config_.delivery_limit)
    return BeginArchiving(held, DeadLetterReason::kDeliveryLimitReached);
  const int64_t wait_ms =
      std::min(delay_ms.value_or(config_.BackoffAfter(delivery_count)), kMaxQueueDelayMs);
  // The date was rounded down.
  Put(held.offsets,
      {.delivery_count = delivery_count, .due_ms = wait_ms > 0 ? now.date_ms + wait_ms + 1 : 0},
      held.value);
}

void DeliveryTable::BeginArchiving(const Run& held, DeadLetterReason dead_letter_reason) {
  if (config_.dead_letter_topic.empty()) return Archive(held.offsets);
  Put(held.offsets,
      {.delivery_count = held.value.delivery_count + 1, .dead_letter_reason = dead_letter_reason},
      {});
}

void DeliveryTable::Archive(OffsetRange offsets) { Finish(offsets, Change::Kind::kArchive); }

void DeliveryTable::Reopen(OffsetRange offsets) { Put(offsets, {}, {}); }

void DeliveryTable::Trim(int64_t log_start_offset) {
  const int64_t before = std::exchange(log_start_offset_, log_start_offset);
  next_ = std::max(next_, log_start_offset);
  for (const Run& run : runs_.Within({before, log_start_offset})) {
    const RecordState state = run.value.state;
    if (state == RecordState::kAvailable || state == RecordState::kDelayed)
      runs_.Erase(run.offsets);
  }
}

// ---- changes ----

void DeliveryTable::Finish(OffsetRange offsets, Change::Kind kind) {
  runs_.Erase(offsets);
  RecordChange({kind, offsets});
}

void DeliveryTable::Put(OffsetRange offsets, const Unfinished& unfinished,
                        const InFlightState& before) {
  Place(offsets, unfinished, before);
  RecordChange({Change::Kind::kPut, offsets, unfinished});
}

void DeliveryTable::Place(OffsetRange offsets, const Unfinished& unfinished,
                          const InFlightState& before) {
  InFlightState in_flight{.dead_letter_reason = unfinished.dead_letter_reason,
                          .was_abandoned = before.was_abandoned,
                          .delivery_count = unfinished.delivery_count,
                          .fell_due_ms = unfinished.due_ms > 0 ? 0 : before.fell_due_ms};
  if (unfinished.dead_letter_reason != DeadLetterReason::kNone) {
    in_flight.state = RecordState::kArchiving;
    return runs_.Put(offsets, in_flight);
  }
  if (unfinished.due_ms > 0) {
    in_flight.state = RecordState::kDelayed;
    in_flight.until = unfinished.due_ms;
  }
  runs_.Erase(offsets.Within({0, log_start_offset_}));
  runs_.Put(offsets.Within({log_start_offset_, INT64_MAX}), in_flight);
}

void DeliveryTable::RecordChange(const Change& change) {
  Change* last = changes_.empty() ? nullptr : &changes_.back();
  if (last == nullptr || last->kind != change.kind || last->unfinished != change.unfinished ||
      last->offsets.end != change.offsets.first) {
    return changes_.push_back(change);
  }
  last->offsets.end = change.offsets.end;
}

}  // namespace jangada::server::queues
