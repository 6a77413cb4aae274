#include "server/diagnosis/group_trends.h"

#include <algorithm>

namespace jangada::diagnosis {
namespace {

using Stall = GroupTrends::Stall;

/// A group that falls behind or rebalances is not reported while its oldest unread record is
/// younger.
constexpr int64_t kHarmlessLagMs = 15'000;
/// A group that took longer had nothing to read.
constexpr int64_t kSlowestFirstCommitMs = 130'000;

/// For how long the condition has held at every look.
int64_t HeldForMs(bool holds, int64_t now_ms, std::optional<int64_t>& since_ms) {
  since_ms = holds ? std::optional(since_ms.value_or(now_ms)) : std::nullopt;
  return now_ms - since_ms.value_or(now_ms);
}

Stall StallOf(const GroupLook& look, Stall::Kind kind, int64_t for_ms) {
  Stall stall;
  stall.set_group(look.group);
  stall.set_kind(kind);
  stall.set_for_ms(for_ms);
  return stall;
}

}  // namespace

std::optional<Stall> GroupTrends::Add(const GroupLook& look, int64_t now_ms) {
  auto known = before_.extract(look.group);
  Past& past = present_[look.group] = known ? std::move(known.mapped()) : Past{.epoch = look.epoch};
  // Each of them keeps its part of the past up to date.
  const std::optional<Stall> found[] = {Rebalancing(look, now_ms, past), Stuck(look, now_ms, past),
                                        Behind(look, now_ms, past),
                                        Uncommitted(look, now_ms, past)};
  for (const std::optional<Stall>& stall : found) {
    if (stall) return stall;
  }
  return std::nullopt;
}

std::optional<Stall> GroupTrends::Rebalancing(const GroupLook& look, int64_t now_ms, Past& past) {
  const bool has_rebalanced = std::exchange(past.epoch, look.epoch) != look.epoch;
  // Members come and go during a rolling restart too, and the group keeps up.
  const bool keeps_up =
      !look.partitions.empty() && std::ranges::all_of(look.partitions, [](const auto& one) {
        return one.lag_records >= 0 && one.lag_ms < kHarmlessLagMs;
      });
  const int64_t for_ms = HeldForMs(look.is_rebalancing || (has_rebalanced && !keeps_up), now_ms,
                                   past.unsettled_since_ms);
  if (for_ms < kPatienceMs) return std::nullopt;
  return StallOf(look, Stall::REBALANCING, for_ms);
}

std::optional<Stall> GroupTrends::Stuck(const GroupLook& look, int64_t now_ms, Past& past) {
  if (now_ms - past.longest_gap_at_ms > kRememberedMs) past.longest_gap_ms = 0;
  if (std::exchange(past.lacked_offsets, look.partitions.empty()) && !look.partitions.empty()) {
    // The wait for its first commit is all that is known of its pace.
    past.longest_gap_ms =
        std::min(now_ms - past.members_since_ms.value_or(now_ms), kSlowestFirstCommitMs);
    past.longest_gap_at_ms = now_ms;
  }
  const int64_t patience_ms = std::max(kPatienceMs, 3 * past.longest_gap_ms);
  std::optional<Stall> stall;
  int32_t stuck = 0;
  const auto before = std::exchange(past.lagging, {});
  for (const GroupLook::Partition& one : look.partitions) {
    if (!look.has_members) break;
    const auto was = before.find({one.topic, one.partition});
    const bool has_moved = was != before.end() && was->second.committed != one.committed_offset;
    if (has_moved && now_ms - was->second.since_ms >= past.longest_gap_ms) {
      past.longest_gap_ms = now_ms - was->second.since_ms;
      past.longest_gap_at_ms = now_ms;
    }
    if (one.lag_records <= 0) continue;
    const Offset offset =
        was == before.end() || has_moved ? Offset{one.committed_offset, now_ms} : was->second;
    past.lagging[{one.topic, one.partition}] = offset;
    const int64_t for_ms = now_ms - offset.since_ms;
    if (!one.is_assigned || for_ms < patience_ms) continue;
    ++stuck;
    if (stall && stall->for_ms() >= for_ms) continue;
    stall = StallOf(look, one.waits_for_transaction ? Stall::WAITS_FOR_TRANSACTION : Stall::STUCK,
                    for_ms);
    stall->set_topic(one.topic);
    stall->set_partition(one.partition);
    stall->set_offset(one.committed_offset);
    stall->set_lag_records(one.lag_records);
  }
  if (stall) stall->set_partitions(stuck);
  return stall;
}

/// It falls behind although it has members, or because they have gone.
std::optional<Stall> GroupTrends::Behind(const GroupLook& look, int64_t now_ms, Past& past) {
  int64_t lag_records = 0;
  int64_t lag_ms = 0;
  for (const GroupLook::Partition& one : look.partitions) {
    if (look.has_members && !one.is_assigned) continue;
    lag_records += std::max<int64_t>(one.lag_records, 0);
    lag_ms = std::max(lag_ms, one.lag_ms);
  }
  const bool grows = lag_records > std::exchange(past.lag_records, lag_records);
  const int64_t growing_ms = HeldForMs(grows, now_ms, past.growing_since_ms);
  if (look.has_members) {
    past.left_at_ms.reset();
  } else if (past.members_since_ms && now_ms - *past.members_since_ms >= kPatienceMs) {
    past.left_at_ms = now_ms;
  }
  HeldForMs(look.has_members, now_ms, past.members_since_ms);

  const int64_t left_ms = now_ms - past.left_at_ms.value_or(now_ms);
  std::optional<Stall> stall;
  if (look.has_members && lag_ms >= kHarmlessLagMs &&
      growing_ms >= std::max(kPatienceMs, 3 * past.longest_gap_ms)) {
    stall = StallOf(look, Stall::FALLING_BEHIND, growing_ms);
  } else if (lag_records > 0 && left_ms >= kPatienceMs && left_ms < kRememberedMs) {
    stall = StallOf(look, Stall::ABANDONED, left_ms);
  }
  if (stall) stall->set_lag_records(lag_records);
  return stall;
}

std::optional<Stall> GroupTrends::Uncommitted(const GroupLook& look, int64_t now_ms, Past& past) {
  uint64_t offset_sum = 0;
  for (const GroupLook::Partition& one : look.partitions) {
    offset_sum += static_cast<uint64_t>(one.committed_offset);
  }
  const bool has_committed = std::exchange(past.offset_sum, offset_sum) != offset_sum;
  const int64_t for_ms =
      HeldForMs(look.uncommitted_records > 0 && !has_committed, now_ms, past.uncommitted_since_ms);
  if (for_ms < kPatienceMs) return std::nullopt;
  Stall stall = StallOf(look, Stall::UNCOMMITTED, for_ms);
  stall.set_lag_records(look.uncommitted_records);
  return stall;
}

}  // namespace jangada::diagnosis
