#include "server/partition/queues/delivery_table.h"

#include <algorithm>

namespace jangada::server::queues {
namespace {

/// So many runs fall due in one turn, which keeps it short.
constexpr int kMostPromoted = 2'000;
/// A lower due date is a delay that still lacks its beginning.
constexpr int64_t kFirstDateMs = kMaxQueueDelayMs + 2;

std::pair<int64_t, int64_t> OrderOf(OffsetRange range, const DeliveryTable::Standing& standing) {
  return {standing.phase == Phase::kReady ? standing.deliveries : standing.until, range.first};
}

}  // namespace

void DeliveryTable::Index::Add(OffsetRange range, const Standing& standing) {
  OfPhase& phase = phases.at(static_cast<size_t>(standing.phase));
  phase.order.insert(OrderOf(range, standing));
  phase.records += range.size();
}

void DeliveryTable::Index::Remove(OffsetRange range, const Standing& standing) {
  OfPhase& phase = phases.at(static_cast<size_t>(standing.phase));
  phase.order.erase(OrderOf(range, standing));
  phase.records -= range.size();
}

DeliveryTable::DeliveryTable(const QueueState& state, int64_t log_start_offset,
                             const QueueConfig& config)
    : config_(config), next_(state.next), log_start_offset_(log_start_offset) {
  for (const auto& [first, run] : state.unfinished.runs()) Place(run.offsets, run.value);
  next_ = std::max(next_, log_start_offset);
}

// ---- what can be seen ----

const DeliveryTable::Run* DeliveryTable::First(Phase phase) const {
  const auto& order = Of(phase).order;
  return order.empty() ? nullptr : &runs_.runs().at(order.begin()->second);
}

const DeliveryTable::Run* DeliveryTable::Last(Phase phase) const {
  const auto& order = Of(phase).order;
  return order.empty() ? nullptr : &runs_.runs().at(order.rbegin()->second);
}

const DeliveryTable::Run* DeliveryTable::FirstReadyFrom(int64_t offset) const {
  const auto& order = Of(Phase::kReady).order;
  auto found = order.begin();
  while (found != order.end() && found->second < offset) {
    found = order.lower_bound({found->first, offset});
  }
  return found == order.end() ? nullptr : &runs_.runs().at(found->second);
}

int64_t DeliveryTable::start_offset() const {
  return runs_.empty() ? next_ : runs_.runs().begin()->first;
}

int64_t DeliveryTable::OldestDue() const {
  int64_t oldest = next_;
  for (const Phase phase : {Phase::kReady, Phase::kLocked}) {
    for (const auto& [order, first] : Of(phase).order) oldest = std::min(oldest, first);
  }
  return std::max(oldest, log_start_offset_);
}

std::vector<int64_t> DeliveryTable::Condemned(size_t most) const {
  std::vector<int64_t> offsets;
  for (const auto& [order, first] : Of(Phase::kCondemned).order) {
    const int64_t end = runs_.runs().at(first).offsets.end;
    for (int64_t offset = first; offset < end; ++offset) {
      if (offsets.size() == most) return offsets;
      offsets.push_back(offset);
    }
  }
  return offsets;
}

// ---- handing out ----

void DeliveryTable::Lock(OffsetRange offsets, int32_t deliveries, const std::string& member,
                         int64_t now_us) {
  next_ = std::max(next_, offsets.end);
  runs_.Put(offsets, {.phase = Phase::kLocked,
                      .deliveries = deliveries,
                      .until = now_us + config_.lock_ms * 1000,
                      .member = member});
}

void DeliveryTable::Delay(OffsetRange offsets, int64_t due_ms) {
  next_ = std::max(next_, offsets.end);
  Put(offsets, {.due_ms = std::max(due_ms, kFirstDateMs)});
}

void DeliveryTable::Skip(OffsetRange offsets) {
  next_ = std::max(next_, offsets.end);
  Finish(offsets, Change::Kind::kSkip);
}

void DeliveryTable::Promote(int64_t date_ms, Moment now) {
  for (int count = 0; count < kMostPromoted; ++count) {
    const Run* due = First(Phase::kDelayed);
    if (due == nullptr || due->value.until > date_ms) return;
    if (due->value.until < kFirstDateMs) {
      Put(due->offsets, {due->value.deliveries, now.date_ms + due->value.until});
    } else {
      runs_.Put(due->offsets, {.deliveries = due->value.deliveries});
    }
  }
}

// ---- taking back ----

void DeliveryTable::Settle(const std::string& member, const Acknowledgement& acknowledgement,
                           Moment now, std::vector<OffsetRange>* not_held) {
  OffsetRange rest = acknowledgement.offsets;
  const auto refuse = [&](OffsetRange offsets) {
    if (!offsets.empty() && acknowledgement.verdict != Verdict::kGap) not_held->push_back(offsets);
  };
  // No member holds more, and a longer range would make this walk all runs.
  const bool is_plausible = rest.size() <= records(Phase::kLocked) + (int64_t{1} << 14);
  for (const Run& run : runs_.Within(is_plausible ? rest : OffsetRange())) {
    if (run.value.phase != Phase::kLocked || run.value.member != member) continue;
    refuse({rest.first, run.offsets.first});
    rest.first = run.offsets.end;
    SettleHeld(run, acknowledgement, now);
  }
  refuse(rest);
}

void DeliveryTable::SettleHeld(const Run& held, const Acknowledgement& acknowledgement,
                               Moment now) {
  switch (acknowledgement.verdict) {
    case Verdict::kGap: return Finish(held.offsets, Change::Kind::kSkip);
    case Verdict::kAccept: return Finish(held.offsets, Change::Kind::kAccept);
    case Verdict::kRelease: return Fail(held, acknowledgement.delay_ms, now);
    case Verdict::kReject: return Condemn(held, Doom::kRejected);
    case Verdict::kRenew:
      return Lock(held.offsets, held.value.deliveries, held.value.member, now.us);
    case Verdict::kReturn: return Place(held.offsets, {.deliveries = held.value.deliveries});
  }
}

void DeliveryTable::ReleaseAllOf(const std::string& member, Moment now) {
  std::vector<Run> held;
  for (const auto& [until, first] : Of(Phase::kLocked).order) {
    const Run& run = runs_.runs().at(first);
    if (run.value.member == member) held.push_back(run);
  }
  for (const Run& run : held) Fail(run, std::nullopt, now);
}

void DeliveryTable::ExpireLocks(Moment now) {
  while (const Run* held = First(Phase::kLocked)) {
    if (held->value.until > now.us) return;
    Fail(Run(*held), std::nullopt, now);
  }
}

void DeliveryTable::UnlockAll() {
  while (const Run* held = First(Phase::kLocked)) {
    Place(held->offsets, {.deliveries = held->value.deliveries});
  }
}

void DeliveryTable::ForgetDates() {
  for (const Run& run : runs_.Within({0, next_})) {
    if (run.value.phase == Phase::kDelayed && run.value.deliveries == 0) Put(run.offsets, {});
  }
}

void DeliveryTable::Fail(const Run& held, std::optional<int64_t> delay_ms, Moment now) {
  const int32_t deliveries = held.value.deliveries + 1;
  if (deliveries >= config_.delivery_limit) return Condemn(held, Doom::kExhausted);
  const int64_t wait_ms =
      std::min(delay_ms.value_or(config_.BackoffAfter(deliveries)), kMaxQueueDelayMs);
  // The date was rounded down.
  Put(held.offsets,
      {.deliveries = deliveries, .due_ms = wait_ms > 0 ? now.date_ms + wait_ms + 1 : 0});
}

void DeliveryTable::Condemn(const Run& held, Doom doom) {
  if (config_.dead_letter_topic.empty()) return Bury(held.offsets);
  Put(held.offsets, {.deliveries = held.value.deliveries + 1, .doom = doom});
}

void DeliveryTable::Bury(OffsetRange offsets) { Finish(offsets, Change::Kind::kBury); }

void DeliveryTable::Reopen(OffsetRange offsets) { Put(offsets, {}); }

void DeliveryTable::Trim(int64_t log_start_offset) {
  const int64_t before = std::exchange(log_start_offset_, log_start_offset);
  next_ = std::max(next_, log_start_offset);
  for (const Run& run : runs_.Within({before, log_start_offset})) {
    const Phase phase = run.value.phase;
    if (phase == Phase::kReady || phase == Phase::kDelayed) runs_.Erase(run.offsets);
  }
}

// ---- changes ----

void DeliveryTable::Finish(OffsetRange offsets, Change::Kind kind) {
  runs_.Erase(offsets);
  Note({kind, offsets});
}

void DeliveryTable::Put(OffsetRange offsets, const Unfinished& unfinished) {
  Place(offsets, unfinished);
  Note({Change::Kind::kPut, offsets, unfinished});
}

void DeliveryTable::Place(OffsetRange offsets, const Unfinished& unfinished) {
  Standing standing{.deliveries = unfinished.deliveries, .doom = unfinished.doom};
  if (unfinished.doom != Doom::kNone) {
    standing.phase = Phase::kCondemned;
    return runs_.Put(offsets, standing);
  }
  if (unfinished.due_ms > 0) {
    standing.phase = Phase::kDelayed;
    standing.until = unfinished.due_ms;
  }
  runs_.Erase(offsets.Within({0, log_start_offset_}));
  runs_.Put(offsets.Within({log_start_offset_, INT64_MAX}), standing);
}

void DeliveryTable::Note(const Change& change) {
  Change* last = changes_.empty() ? nullptr : &changes_.back();
  if (last == nullptr || last->kind != change.kind || last->unfinished != change.unfinished ||
      last->offsets.end != change.offsets.first) {
    return changes_.push_back(change);
  }
  last->offsets.end = change.offsets.end;
}

}  // namespace jangada::server::queues
