#include "server/replication/hidden_entries.h"

#include <algorithm>
#include <string>
#include <utility>

#include "base/log.h"

namespace jangada::server {
namespace {

constexpr size_t kVerifiedBytes = 4 << 20;
/// More entries than one stretch of a log holds rows. A longer hole had a gap in it.
constexpr raft::Index kMostSinglePlaceholders = 4096;

Error NotTheLeader() {
  return {ErrorCode::kNotLeader, "this node does not lead the partition; ask the leader"};
}

}  // namespace

template <class T, class Step>
Callback<T> HiddenEntries::Then(Order order, Step step) {
  return [this, alive = core_.session(), order = std::move(order), step](const T& result) mutable {
    if (alive.expired() || !core_.running() || !core_->IsLeader()) {
      return order.done(NotTheLeader());
    }
    if (!result.ok()) return order.done(result.error());
    step(std::move(order), result);
  };
}

void HiddenEntries::GiveUp(const LogHole& named, Callback<Status> done) {
  if (!core_.running() || !core_->IsLeader()) return done(NotTheLeader());
  Verify({.named = named, .done = std::move(done)}, named.indices.first);
}

void HiddenEntries::Verify(Order order, raft::Index from) {
  using Verified = Result<storage::LogStore::Verified>;
  const raft::IndexRange range{from, order.named.indices.last};
  const auto go_on = [this, range](Order same, const Verified& verified) {
    if (verified->next != 0 && verified->next <= range.last) {
      return Verify(std::move(same), verified->next);
    }
    repairer_.OnDamage();
    TakeNextHole(std::move(same));
  };
  core_.context().store.Verify(core_.group(), range, kVerifiedBytes, core_.executor(),
                               Then<Verified>(std::move(order), go_on));
}

void HiddenEntries::TakeNextHole(Order order) {
  const storage::DamageTable& damage = core_.context().store.damage();
  const raft::Index from =
      order.hole.indices.empty() ? order.named.indices.first : order.hole.indices.last + 1;
  auto entry = damage.FindFrom(core_.group(), from);
  while (entry && entry->is_batch()) {
    entry = damage.FindFrom(core_.group(), entry->position.index + 1);
  }
  if (!entry || entry->position.index > order.named.indices.last) return order.done({});
  order.hole = {entry->indices_of_hole(), entry->base_offset, entry->end_offset};
  if (const Status lost = CheckLost(order.hole, order.named); !lost.ok()) return order.done(lost);
  if (order.hole.indices.last - order.hole.indices.first < kMostSinglePlaceholders) {
    order.last_of_gaps = 0;
    return ReadAborted(std::move(order));
  }
  order.last_of_gaps = applier_.state().applied;
  checkpointer_.Take(Then<Status>(
      std::move(order), [this](Order same, const Status&) { ReadAborted(std::move(same)); }));
}

Status HiddenEntries::CheckLost(const LogHole& hole, const LogHole& named) const {
  if (hole.indices.first < named.indices.first || hole.indices.last > named.indices.last ||
      hole.base_offset < named.base_offset || hole.end_offset > named.end_offset) {
    return Error{ErrorCode::kFailedPrecondition,
                 "the damage at offset " + std::to_string(hole.base_offset) +
                     " reaches beyond what the plan names: run `jangada node scrub`, and make a "
                     "new plan"};
  }
  const storage::DamageTable& damage = core_.context().store.damage();
  for (auto entry = damage.FindFrom(core_.group(), hole.indices.first);
       entry && entry->position.index <= hole.indices.last;
       entry = damage.FindFrom(core_.group(), entry->position.index + 1)) {
    if (entry->lost) continue;
    return Error{ErrorCode::kUnavailable,
                 "another replica may have a sound copy: start every node that is down"};
  }
  return {};
}

void HiddenEntries::ReadAborted(Order order) {
  using Aborted = Result<std::vector<storage::AbortedTransaction>>;
  using Log = Result<storage::GroupState>;
  const auto load = [this](Order same, const Aborted& aborted) {
    same.aborted = *aborted;
    const auto replace = [this](Order again, const Log& log) { Replace(std::move(again), *log); };
    core_.context().store.Reload(core_.group(), core_.executor(),
                                 Then<Log>(std::move(same), replace));
  };
  const LogHole hole = order.hole;
  core_.context().store.ReadAborted(core_.group(), hole.base_offset, hole.end_offset,
                                    core_.executor(), Then<Aborted>(std::move(order), load));
}

void HiddenEntries::Replace(Order order, const storage::GroupState& log) {
  LogHole hole = order.hole;
  // The store knows only where the hole's stretch begins, which a trim may have passed.
  hole.base_offset = std::max(hole.base_offset, applier_.state().base.next_offset);
  // A trim or a repair may have come in between.
  if (hole.indices.first < log.first_index || hole.indices.last > log.last.index ||
      !core_.context().store.damage().Find(core_.group(), hole.indices.first)) {
    return order.done(Error{ErrorCode::kUnavailable, "the log has just changed; try again"});
  }
  log::Warn("lost entries are given up group={} first={} last={} from={} to={}",
            core_.group().value(), hole.indices.first, hole.indices.last, hole.base_offset,
            hole.end_offset);
  std::vector<raft::Entry> placeholders =
      PlaceholdersFor(hole, log, order.aborted, order.last_of_gaps);
  const auto go_on = [this](Order same, const Status&) {
    driver_.Touch();
    driver_.ScheduleTurn();  // the applier and the followers may be waiting
    TakeNextHole(std::move(same));
  };
  driver_.ReplaceEntries(std::move(placeholders), Then<Status>(std::move(order), go_on));
}

}  // namespace jangada::server
