#include "server/partition/queues/queue_leader.h"

#include <algorithm>
#include <utility>

namespace jangada::server::queues {
namespace {

/// A woken worker may be busy elsewhere. If none comes for so long, twice as many are woken.
constexpr int64_t kWokenPatienceUs = 5'000;
constexpr int64_t kLongestWatchUs = 60'000'000;
constexpr int64_t kTidyAfterUs = 1'000'000;
/// The date may be corrected, and room may come from other queues.
constexpr int64_t kLookAgainUs = 1'000'000;

}  // namespace

QueueLeader::QueueLeader(const PartitionCore& partition, ReadLog read, uint64_t id,
                         const QueueInfo& queue)
    : core_(partition, std::move(read), id, queue, [this] { LookSoon(); }) {
  LookSoon();
}

QueueLeader::~QueueLeader() {
  core_.End();
  looks_soon_ = true;  // never again
  core_.executor().Cancel(timer_);
  watchers_.FailAll(QueueMoved());
}

void QueueLeader::UpdateConfig(const QueueConfig& config) {
  if (config == core_.config) return;
  if (core_.config.heeds_deliver_at && !config.heeds_deliver_at) core_.table.ForgetDates();
  core_.config = config;
  acquirer_.DropBatches();
  LookSoon();
}

void QueueLeader::OnLogChanged() {
  core_.table.Trim(core_.partition.state().log_start_offset());
  LookSoon();
}

void QueueLeader::OnTrashed() {
  core_.table.UnlockAll();
  LookSoon();
}

// ---- calls ----

void QueueLeader::Acquire(AcquireRecords request, Callback<Result<AcquiredRecords>> done) {
  backlog_.OnAsked();
  was_asked_ = true;
  wake_more_at_us_ = 0;
  next_wakes_ = 1;
  CatchUpWithTime();
  acquirer_.Acquire(std::move(request), std::move(done));
}

void QueueLeader::Watch(WatchQueue request, Watchers::Done done) {
  backlog_.OnAsked();
  CatchUpWithTime();
  LookSoon();
  if (acquirer_.HasWork()) return done(true);
  const int64_t wait_us = std::clamp<int64_t>(request.max_wait_us, 1, kLongestWatchUs);
  watchers_.Add(core_.executor().NowUs() + wait_us, std::move(request.abandoned), std::move(done));
}

void QueueLeader::Acknowledge(const AcknowledgeRecords& request,
                              Callback<Result<Acknowledged>> done) {
  const Moment now = core_.Now();
  Acknowledged answer{.lock_ms = core_.config.lock_ms};
  // A member holds no more locks than this, and each acknowledgement may walk some runs.
  int64_t offsets_left = int64_t{1} << 16;
  for (const Acknowledgement& one : request.acknowledgements) {
    offsets_left -= std::min(one.offsets.size(), offsets_left + 1);
    if (offsets_left < 0 || (one.verdict == Verdict::kRenew && !core_.config.allows_renewal)) {
      answer.not_held.push_back(one.offsets);
    } else {
      core_.table.Settle(request.seat.member, one, now, &answer.not_held);
    }
  }
  if (core_.table.has_changes()) backlog_.OnProgress();
  if (request.releases_rest) core_.table.ReleaseAllOf(request.seat.member, now);
  LookSoon();
  journal_.Await(
      [answer = std::move(answer), done = std::move(done)](const Status& logged) mutable {
        logged.ok() ? done(std::move(answer)) : done(logged.error());
      });
}

QueueBacklog QueueLeader::Backlog() {
  CatchUpWithTime();
  QueueBacklog backlog = backlog_.Backlog();
  const auto hinder = [&backlog](QueueHindrance hindrance, std::string detail) {
    if (detail.empty()) return;
    backlog.hindrance = hindrance;
    backlog.hindrance_detail = std::move(detail);
  };
  if (acquirer_.IsFull() && core_.table.next() < core_.end_offset()) {
    hinder(QueueHindrance::kFull, "too many records are delayed or wait for another attempt");
  }
  hinder(QueueHindrance::kDeadLetters, courier_.hindrance());
  hinder(QueueHindrance::kDamaged, acquirer_.damage());
  hinder(QueueHindrance::kBucket, acquirer_.detour().hindrance());
  return backlog;
}

// ---- the end of a turn ----

void QueueLeader::LookSoon() {
  if (std::exchange(looks_soon_, true)) return;
  core_.executor().Defer(core_.IfAlive([this] {
    looks_soon_ = false;
    if (tidy_at_us_ == 0) tidy_at_us_ = core_.executor().NowUs() + kTidyAfterUs;
    Look();
  }));
}

void QueueLeader::Look() {
  const int64_t now_us = core_.executor().NowUs();
  CatchUpWithTime();
  courier_.Look();
  journal_.Write();
  backlog_.Look();
  WakeWatchers(now_us);
  watchers_.Expire(now_us);
  if (tidy_at_us_ != 0 && now_us >= tidy_at_us_) Tidy(now_us);
  ArmTimer(now_us);
}

void QueueLeader::CatchUpWithTime() {
  DeliveryTable& table = core_.table;
  const int64_t ready = table.records(Phase::kReady);
  const int64_t locked = table.records(Phase::kLocked);
  if (const auto* lock = table.First(Phase::kLocked);
      lock != nullptr && lock->value.until <= core_.executor().NowUs()) {
    table.ExpireLocks(core_.Now());
  }
  const auto date_ms = table.runs(Phase::kDelayed) > 0 ? core_.AgreedDateMs() : std::nullopt;
  if (date_ms) table.Promote(*date_ms, core_.Now());
  if (ready != table.records(Phase::kReady) || locked != table.records(Phase::kLocked)) LookSoon();
}

/// The worker that comes wakes the next one, if it leaves records behind.
void QueueLeader::WakeWatchers(int64_t now_us) {
  if (watchers_.empty() || !acquirer_.is_idle() || !acquirer_.HasWork()) {
    wake_more_at_us_ = 0;
    next_wakes_ = 1;
    return;
  }
  if (now_us < wake_more_at_us_) return;
  wake_more_at_us_ = now_us + kWokenPatienceUs;
  watchers_.Wake(std::exchange(next_wakes_, std::min(2 * next_wakes_, Watchers::kMost)));
}

void QueueLeader::Tidy(int64_t now_us) {
  backlog_.DateOldest();
  acquirer_.DropOldExcerpts(now_us);
  if (!std::exchange(was_asked_, false) && acquirer_.is_idle()) acquirer_.DropBatches();
  tidy_at_us_ = acquirer_.keeps_batches() ? now_us + kTidyAfterUs : 0;
}

void QueueLeader::ArmTimer(int64_t now_us) {
  int64_t at_us = watchers_.next_deadline_us().value_or(INT64_MAX);
  for (const int64_t one : {wake_more_at_us_, tidy_at_us_}) {
    if (one != 0) at_us = std::min(at_us, one);
  }
  if (const auto* lock = core_.table.First(Phase::kLocked)) {
    at_us = std::min(at_us, lock->value.until);
  }
  if (const auto* delayed = core_.table.First(Phase::kDelayed); delayed && !watchers_.empty()) {
    const std::optional<int64_t> date_ms = core_.AgreedDateMs();
    const int64_t left_ms = date_ms ? delayed->value.until - *date_ms : INT64_MAX;
    at_us = std::min(at_us, now_us + std::clamp<int64_t>(left_ms, 0, kLookAgainUs / 1000) * 1000);
  }
  if (!watchers_.empty() && acquirer_.IsFull()) at_us = std::min(at_us, now_us + kLookAgainUs);
  if (at_us == INT64_MAX || (timer_ != 0 && timer_at_us_ <= at_us)) return;
  core_.executor().Cancel(timer_);
  timer_at_us_ = at_us;
  timer_ = core_.executor().After(std::max<int64_t>(at_us - now_us, 1), [this] {
    timer_ = 0;
    Look();
  });
}

}  // namespace jangada::server::queues
