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

/// So many runs are looked at to find the oldest delayed one.
constexpr int kMostRunsSearched = 1'000;

bool IsHeldBy(const DeliveryTable::InFlightState& in_flight, const QueueWorkerRef& worker,
              const Acknowledgement& acknowledgement) {
  const int32_t named = acknowledgement.delivery_count;
  return in_flight.state == RecordState::kAcquired && in_flight.member == worker.member &&
         (named == 0 || named == in_flight.delivery_count + 1) &&
         (!acknowledgement.is_by_node || in_flight.stream == worker.stream);
}

/// 0: at once. The date was rounded down.
int64_t DueAfter(int64_t wait_ms, ClockReading now) {
  return wait_ms > 0 ? now.date_ms + std::min(wait_ms, kMaxQueueDelayMs) + 1 : 0;
}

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
    Place(run.offsets, run.value,
          {.was_abandoned = run.value.delivery_count > 0 && !run.value.was_retried});
  }
  for (const auto& [first, reason] : state.reasons.runs()) {
    for (Run run : runs_.Within(reason.offsets)) {
      run.value.reason = reason.value;
      if (run.value.state == RecordState::kArchiving) runs_.Put(run.offsets, std::move(run.value));
    }
  }
  next_ = std::max(next_, log_start_offset);
}

// ---- queries ----

const DeliveryTable::Run* DeliveryTable::First(RecordState state) const {
  const auto& order = Of(state).order;
  return order.empty() ? nullptr : &runs_.runs().at(order.begin()->second);
}

const DeliveryTable::Run* DeliveryTable::LastDue() const {
  const auto& order = Of(RecordState::kDelayed).order;
  return order.empty() ? nullptr : &runs_.runs().at(order.rbegin()->second);
}

const DeliveryTable::Run* DeliveryTable::OldestDelayed() const {
  int left = runs(RecordState::kDelayed) > 0 ? kMostRunsSearched : 0;
  for (auto run = runs_.runs().begin(); left > 0 && run != runs_.runs().end(); ++run, --left) {
    if (run->second.value.state == RecordState::kDelayed) return &run->second;
  }
  return nullptr;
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

int64_t DeliveryTable::FirstUnfinishedFrom(int64_t offset) const {
  const Run* run = runs_.FirstFrom(offset);
  return run == nullptr ? INT64_MAX : std::max(offset, run->offsets.first);
}

std::optional<RecordState> DeliveryTable::StateOf(int64_t offset) const {
  const Run* run = runs_.FirstFrom(offset);
  if (run == nullptr || run->offsets.first > offset) return std::nullopt;
  return run->value.state;
}

std::vector<OffsetRange> DeliveryTable::Locked() const {
  std::vector<OffsetRange> locked;
  for (const auto& [until, first] : Of(RecordState::kAcquired).order) {
    locked.push_back(runs_.runs().at(first).offsets);
  }
  return locked;
}

DeliveryTable::Oldest DeliveryTable::OldestDue() const {
  const Run* held = First(RecordState::kBehindKey);
  Oldest oldest{held == nullptr ? next_ : held->offsets.first, std::nullopt};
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

void DeliveryTable::Lock(OffsetRange offsets, InFlightState before, const QueueWorkerRef& worker,
                         int64_t now_us) {
  next_ = std::max(next_, offsets.end);
  before.state = RecordState::kAcquired;
  before.until = now_us + config_.lock_ms * 1000;
  before.member = worker.member;
  before.stream = worker.stream;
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

void DeliveryTable::Hold(OffsetRange offsets) {
  ChangeState(offsets, RecordState::kAvailable, RecordState::kBehindKey);
  runs_.Put({next_, offsets.end}, {.state = RecordState::kBehindKey});
  next_ = std::max(next_, offsets.end);
}

void DeliveryTable::Release(OffsetRange offsets) {
  ChangeState(offsets, RecordState::kBehindKey, RecordState::kAvailable);
}

void DeliveryTable::ChangeState(OffsetRange offsets, RecordState from, RecordState to) {
  for (Run& run : runs_.Within(offsets)) {
    if (std::exchange(run.value.state, to) == from) runs_.Put(run.offsets, std::move(run.value));
  }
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

void DeliveryTable::Acknowledge(const QueueWorkerRef& worker,
                                const Acknowledgement& acknowledgement, ClockReading now,
                                std::vector<OffsetRange>* not_held) {
  OffsetRange rest = acknowledgement.offsets;
  const auto refuse = [&](OffsetRange offsets) {
    if (!offsets.empty() && acknowledgement.type != AcknowledgeType::kGap)
      not_held->push_back(offsets);
  };
  // No member holds more, and a longer range would make this walk all runs.
  const bool is_plausible = rest.size() <= records(RecordState::kAcquired) + (int64_t{1} << 14);
  for (Run& run : runs_.Within(is_plausible ? rest : OffsetRange())) {
    if (!IsHeldBy(run.value, worker, acknowledgement)) continue;
    refuse({rest.first, run.offsets.first});
    rest.first = run.offsets.end;
    run.value.stream = worker.stream;
    AcknowledgeHeld(std::move(run), acknowledgement, now);
  }
  refuse(rest);
}

void DeliveryTable::AcknowledgeHeld(Run held, const Acknowledgement& acknowledgement,
                                    ClockReading now) {
  switch (acknowledgement.type) {
    case AcknowledgeType::kGap: return Finish(held.offsets, Change::Kind::kSkip);
    case AcknowledgeType::kAccept: return Finish(held.offsets, Change::Kind::kAccept);
    case AcknowledgeType::kRelease:
      held.value.was_abandoned = false;
      held.value.reason = acknowledgement.reason;
      return Fail(held, acknowledgement.delay_ms, now);
    case AcknowledgeType::kReject:
      held.value.reason = acknowledgement.reason;
      return BeginArchiving(held, DeadLetterReason::kRejected);
    case AcknowledgeType::kRenew: return Renew(std::move(held), acknowledgement.delay_ms, now.us);
    case AcknowledgeType::kReturn: return Return(held, acknowledgement.delay_ms.value_or(0), now);
  }
}

void DeliveryTable::Return(const Run& held, int64_t delay_ms, ClockReading now) {
  const Unfinished unfinished{held.value.delivery_count, DueAfter(delay_ms, now)};
  if (delay_ms > 0) return Put(held.offsets, unfinished, held.value);
  if (IsSuspect(held.value)) suspects_wait_until_us_ = now.us + kSuspectsPauseUs;
  Place(held.offsets, unfinished, held.value);
}

void DeliveryTable::Renew(Run held, std::optional<int64_t> within_ms, int64_t now_us) {
  held.value.until = within_ms ? std::min(held.value.until, now_us + *within_ms * 1000)
                               : now_us + config_.lock_ms * 1000;
  held.value.is_inherited = false;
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
    held->value.is_inherited ? Return(Run(*held), 0, now) : Abandon(*held, now);
  }
}

std::vector<HandedLock> DeliveryTable::LocksToHandOver(int64_t now_us) const {
  std::vector<HandedLock> locks;
  for (const auto& [until_us, first] : Of(RecordState::kAcquired).order) {
    const Run& run = runs_.runs().at(first);
    if (run.value.stream == 0) continue;
    locks.push_back({run.offsets, run.value.member, run.value.stream, (until_us - now_us) / 1000});
  }
  return locks;
}

void DeliveryTable::Inherit(const std::vector<HandedLock>& locks, int64_t since_us) {
  for (const HandedLock& lock : locks) {
    // The applied state has forgotten a record that was trimmed, but its job is still running.
    const OffsetRange trimmed = lock.offsets.Within({0, log_start_offset_});
    if (runs_.Within(trimmed).empty()) runs_.Put(trimmed, {});
    for (Run run : runs_.Within(lock.offsets)) {
      // A record that fell due is still delayed in the log.
      if (run.value.state == RecordState::kArchiving) continue;
      if (run.value.state == RecordState::kDelayed) run.value.fell_due_ms = run.value.until;
      run.value.state = RecordState::kAcquired;
      run.value.is_inherited = true;
      run.value.until = since_us + std::clamp<int64_t>(lock.left_ms, 0, config_.lock_ms) * 1000;
      run.value.member = lock.member;
      run.value.stream = lock.stream;
      runs_.Put(run.offsets, std::move(run.value));
    }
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
  const int64_t wait_ms = delay_ms.value_or(config_.BackoffAfter(delivery_count));
  Put(held.offsets, {.delivery_count = delivery_count, .due_ms = DueAfter(wait_ms, now)},
      held.value);
}

void DeliveryTable::BeginArchiving(const Run& held, DeadLetterReason dead_letter_reason) {
  if (config_.dead_letter_topic.empty()) {
    Archive(held.offsets);
  } else {
    Put(held.offsets,
        {.delivery_count = held.value.delivery_count + 1, .dead_letter_reason = dead_letter_reason},
        {.reason = held.value.reason});
  }
  if (held.value.reason.empty()) return;
  RecordChange({Change::Kind::kExplain, held.offsets, {}, held.value.reason});
}

void DeliveryTable::Archive(OffsetRange offsets) { Finish(offsets, Change::Kind::kArchive); }

void DeliveryTable::Reopen(OffsetRange offsets) { Put(offsets, {}, {}); }

void DeliveryTable::Trim(int64_t log_start_offset) {
  const int64_t before = std::exchange(log_start_offset_, log_start_offset);
  next_ = std::max(next_, log_start_offset);
  for (const Run& run : runs_.Within({before, log_start_offset})) {
    const RecordState state = run.value.state;
    if (state != RecordState::kAcquired && state != RecordState::kArchiving)
      runs_.Erase(run.offsets);
  }
}

// ---- changes ----

void DeliveryTable::Finish(OffsetRange offsets, Change::Kind kind) {
  runs_.Erase(offsets);
  RecordChange({kind, offsets});
}

void DeliveryTable::Put(OffsetRange offsets, Unfinished unfinished, const InFlightState& before) {
  unfinished.was_retried = unfinished.delivery_count > 0 && !before.was_abandoned &&
                           unfinished.dead_letter_reason == DeadLetterReason::kNone;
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
    in_flight.reason = before.reason;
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
      last->reason != change.reason || last->offsets.end != change.offsets.first) {
    return changes_.push_back(change);
  }
  last->offsets.end = change.offsets.end;
}

}  // namespace jangada::server::queues
