// What a coordinator does by itself: it aborts transactions that outlive their time-outs, notes in
// its log which have ended everywhere or wait only for deleted topics, and forgets idle ids.
#include <algorithm>

#include "base/log.h"
#include "base/printable.h"
#include "server/groups/coordinator.h"
#include "server/transactions/coordinator.h"

namespace jangada::server::transactions {
namespace {

constexpr int64_t kTickUs = 200'000;
constexpr size_t kIdsInCommand = 1'000;
/// A shard that is nearly full forgets ids that are idle for so long: Flink uses each id once.
constexpr int64_t kShortRetentionMs = 3'600'000;
/// At one look, so that no look holds up the shard.
constexpr size_t kMostExpired = 10 * kIdsInCommand;

}  // namespace

// ---- open transactions ----

void Coordinator::NoteOpen(std::string_view transactional_id) {
  const KeptId* kept = table_.Find(transactional_id);
  auto noted = open_since_us_.find(transactional_id);
  if (kept == nullptr || !kept->IsOpen()) {
    if (noted != open_since_us_.end()) open_since_us_.erase(noted);
    if (open_since_us_.empty()) oldest_open_us_ = 0;
    return;
  }
  if (noted == open_since_us_.end()) {
    noted = open_since_us_.try_emplace(std::string(transactional_id)).first;
  }
  std::map<TransactionNumber, int64_t>& since_us = noted->second;
  const int64_t now_us = context_.executor.NowUs();
  for (const Decided& one : kept->decided) since_us.try_emplace(one.transaction.number, now_us);
  if (kept->ongoing) since_us.try_emplace(kept->ongoing->number, now_us);
  // They end in their order.
  const size_t open = kept->decided.size() + (kept->ongoing ? 1 : 0);
  while (since_us.size() > open) since_us.erase(since_us.begin());
}

void Coordinator::ArmTick() {
  if (tick_timer_ != 0 || markers_ == nullptr) return;
  if (open_since_us_.empty() && table_.deferred().empty()) return;
  tick_timer_ = context_.executor.After(kTickUs, [this] {
    tick_timer_ = 0;
    OnTick();
    ArmTick();
  });
}

/// What fails is found again at the next tick.
void Coordinator::OnTick() {
  markers_->EndWaits();
  const int64_t now_us = context_.executor.NowUs();
  const int64_t date_ms = context_.DateMs();
  oldest_open_us_ = 0;
  for (const auto& [id, since_us] : open_since_us_) {
    const KeptId& kept = *table_.Find(id);
    const auto note_age = [&,
                           open_us = now_us - since_us.begin()->second](const Transaction& oldest) {
      oldest_open_us_ = std::max(oldest_open_us_, oldest.AgeUs(open_us, date_ms));
    };
    if (!kept.decided.empty()) note_age(kept.decided.front().transaction);
    if (!kept.ongoing) continue;
    if (kept.decided.empty()) note_age(*kept.ongoing);
    const int64_t open_ms = (now_us - since_us.at(kept.ongoing->number)) / 1000;
    if (open_ms >= kept.timeout_ms) TimeOut(id, kept.ongoing->number);
  }
  // Nobody waits for this: a busy producer's own commands say the same.
  CompleteCommand complete = markers_->Completions(kIdsInCommand);
  if (!complete.ids.empty()) Propose(std::move(complete), [](const Result<const KeptId*>&) {});
  DeferMarkers();
}

void Coordinator::DeferMarkers() {
  deferred_markers_->Send(context_.executor.NowUs());
  if (DeferCommand progress = deferred_markers_->Progress(kIdsInCommand); !progress.ids.empty()) {
    Propose(std::move(progress), [](const Result<const KeptId*>&) {});
  }
  DeferCommand defer = markers_->Deferrals(kIdsInCommand);
  if (defer.ids.empty()) return;
  const size_t count = defer.ids.size();
  Propose(std::move(defer), [group = options_.replica.group,
                             count](const Result<const KeptId*>& applied) {
    if (!applied.ok()) return;
    log::Info("deferred markers for deleted topics group={} transactions={}", group.value(), count);
  });
}

void Coordinator::TimeOut(const std::string& transactional_id, TransactionNumber number) {
  if (!timing_out_.insert(transactional_id).second) return;
  AbortOngoing(transactional_id, number,
               lifetime_.Guard([this, transactional_id](const Status& aborted) {
                 timing_out_.erase(transactional_id);
                 if (!aborted.ok()) return;
                 ++decisions_.transactions_timed_out;
                 timeout_streaks_.OnTimeout(transactional_id, context_.executor.NowUs());
               }));
}

// ---- idle ids ----

void Coordinator::ArmHousekeeping() {
  housekeeping_timer_ = context_.executor.After(options_.housekeeping_us, [this] {
    // A follower keeps the time too: a change of leaders must not put the expiry off.
    if (replica_.vitals().has_leader) {
      in_service_.NoteServing(context_.executor.NowUs(), context_.DateMs());
    }
    if (replica_.IsReadyLeader() && context_.MayDeleteByAge()) ExpireIds();
    ArmHousekeeping();
  });
}

/// As with groups, producers have time to return after a standstill, unless the room is needed.
void Coordinator::ExpireIds() {
  const bool could_return = in_service_.Ms(context_.executor.NowUs()) >=
                            std::min(groups::kTimeToReturnMs, options_.id_retention_ms);
  const bool nearly_full = table_.bytes() >= options_.max_bytes - options_.max_bytes / 4;
  if (!could_return && !nearly_full) return;
  const int64_t now_ms = context_.executor.WallNowMs();
  std::vector<std::pair<int64_t, std::string_view>> idle;
  for (const auto& [id, kept] : table_.ids()) {
    if (kept.IsOpen()) continue;
    // A user that fills the table does not shorten the retention of the others.
    const bool makes_room =
        nearly_full && table_.shares().HoldsMuch(kept.owner) &&
        kept.used_ms <= now_ms - std::min(kShortRetentionMs, options_.id_retention_ms);
    if (makes_room || (could_return && kept.used_ms <= now_ms - options_.id_retention_ms)) {
      idle.emplace_back(kept.used_ms, id);
    }
  }
  if (idle.empty()) return;
  // Those that are idle longest; for room, no more than a quarter of all.
  const size_t most =
      nearly_full ? std::min(kMostExpired, table_.ids().size() / 4 + 1) : kMostExpired;
  if (idle.size() > most) {
    std::ranges::nth_element(idle, idle.begin() + static_cast<std::ptrdiff_t>(most));
    idle.resize(most);
  }
  log::Info("transactional ids expire group={} count={} for_room={}",
            options_.replica.group.value(), idle.size(), nearly_full);
  ExpireCommand command;
  for (size_t i = 0; i < idle.size(); ++i) {
    command.ids.push_back({std::string(idle[i].second), idle[i].first});
    if (command.ids.size() < kIdsInCommand && i + 1 < idle.size()) continue;
    Propose(std::exchange(command, {}), [](const Result<const KeptId*>&) {});
  }
}

void Coordinator::RemoveUnused(const std::string& owner, bool validate_only,
                               Callback<Result<quotas::Removal>> done) {
  if (const Status ready = replica_.CheckReadyLeader(); !ready.ok()) return done(ready.error());
  quotas::Removal removal;
  ExpireCommand command;
  for (const auto& [id, kept] : table_.ids()) {
    if (kept.owner != owner) continue;
    if (kept.IsOpen()) {
      ++removal.in_use;
    } else if (!validate_only && removal.removed == kIdsInCommand) {
      removal.has_more = true;
    } else {
      ++removal.removed;
      if (!validate_only) command.ids.push_back({id, kept.used_ms});
    }
  }
  if (command.ids.empty()) return done(removal);
  log::Info("removing the unused transactional ids of a user group={} user=\"{}\" count={}",
            options_.replica.group.value(), Printable(owner), removal.removed);
  Propose(std::move(command),
          [removal, done = std::move(done)](const Result<const KeptId*>& applied) mutable {
            done(applied.ok() ? Result(removal) : applied.error());
          });
}

}  // namespace jangada::server::transactions
