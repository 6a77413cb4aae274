#include "server/partition/queues/queue_leader.h"

#include <algorithm>
#include <utility>

#include "base/cut_text.h"

namespace jangada::server::queues {
namespace {

/// A woken worker may be busy elsewhere. If none asks for records within this time, twice as many
/// are woken.
constexpr int64_t kWakeMoreAfterUs = 5'000;
constexpr int64_t kLongestWatchUs = 60'000'000;
constexpr int64_t kCleanUpAfterUs = 1'000'000;
/// Waiting workers are checked this often, since the date may be corrected and other queues may
/// free memory.
constexpr int64_t kPollAgainUs = 1'000'000;

}  // namespace

QueueLeader::QueueLeader(const PartitionCore& partition, ReadLog read, uint64_t id,
                         const QueueInfo& queue, const RunBudget& partition_runs)
    : core_(partition, std::move(read), id, queue, partition_runs, [this] { SchedulePoll(); }) {
  RestartOrder();
  SchedulePoll();
}

QueueLeader::~QueueLeader() {
  core_.EndLifetime();
  watchers_.FailAll(QueueMoved());
}

void QueueLeader::Update(const QueueInfo& queue) {
  const QueueConfig& config = queue.config;
  core_.letter_writer = queue.letter_writer;
  if (order_) SchedulePoll();  // a topic that leaves the trash has its keys read again
  if (config == core_.config) return;
  if (core_.config.heeds_deliver_at && !config.heeds_deliver_at) core_.table.IgnoreDueDates();
  const bool changes_lines = core_.config.heeds_deliver_at != config.heeds_deliver_at;
  core_.config = config;
  acquirer_.DropBatches();
  if (changes_lines || order_.has_value() != MustKeepOrder()) RestartOrder();
  SchedulePoll();
}

void QueueLeader::Inherit(const std::vector<HandedLock>& locks, int64_t since_us) {
  core_.table.Inherit(locks, since_us);
  RestartOrder();
}

/// A node that has just started has the settings of its last checkpoint, which may lack the order.
bool QueueLeader::MustKeepOrder() const {
  return core_.config.keeps_key_order || !core_.host().IsMetadataCurrent();
}

void QueueLeader::RestartOrder() {
  if (order_) core_.table.Release({0, INT64_MAX});
  order_.reset();
  if (!MustKeepOrder()) return;
  acquirer_.DropBatches();  // their keys are not hashed
  order_.emplace(core_, journal_);
}

void QueueLeader::HandOver() {
  acquirer_.UnlockUnanswered(INT64_MAX);
  CatchUpWithTime();
  journal_.HandOver(core_.table.LocksToHandOver(core_.executor().NowUs()));
}

void QueueLeader::OnLogChanged() {
  core_.table.Trim(core_.partition.state().log_start_offset());
  SchedulePoll();
}

void QueueLeader::OnTrashed() {
  core_.table.UnlockAll();
  if (order_ && order_->has_lines())
    RestartOrder();  // which frees their share of the node's budget
  SchedulePoll();
}

// ---- calls ----

void QueueLeader::Acquire(AcquireRecords request, Callback<Result<AcquiredRecords>> done) {
  backlog_.OnWorkerRequest();
  was_asked_ = true;
  wake_more_at_us_ = 0;
  next_wakes_ = 1;
  CatchUpWithTime();
  acquirer_.Acquire(std::move(request), std::move(done));
}

void QueueLeader::Watch(WatchQueue request, Watchers::Done done) {
  backlog_.OnWorkerRequest();
  CatchUpWithTime();
  SchedulePoll();
  if (acquirer_.HasWork()) return done(true);
  const int64_t wait_us = std::clamp<int64_t>(request.max_wait_us, 1, kLongestWatchUs);
  watchers_.Add(core_.executor().NowUs() + wait_us, std::move(request.abandoned), std::move(done));
}

void QueueLeader::Acknowledge(const AcknowledgeRecords& request,
                              Callback<Result<Acknowledged>> done) {
  const ClockReading now = core_.Now();
  Acknowledged answer{.lock_ms = core_.config.lock_ms};
  // A member holds no more locks than this, and each acknowledgement may walk some runs.
  int64_t offsets_left = int64_t{1} << 16;
  for (Acknowledgement one : request.acknowledgements) {
    one.reason = CutText(one.reason, kMaxFailureReasonBytes);
    offsets_left -= std::min(one.offsets.size(), offsets_left + 1);
    const bool extends_lock = one.type == AcknowledgeType::kRenew && !one.delay_ms;
    if (offsets_left < 0 || (extends_lock && !core_.config.allows_renewal)) {
      answer.not_held.push_back(one.offsets);
    } else {
      core_.table.Acknowledge(request.worker, one, now, &answer.not_held);
    }
  }
  if (core_.table.has_changes()) backlog_.OnProgress();
  if (request.releases_rest) {
    // A delivery that has not left the leader has not failed.
    acquirer_.UnlockUnansweredOf(request.worker.member);
    core_.table.ReleaseAllOf(request.worker.member, now);
  }
  SchedulePoll();
  journal_.Await(
      [answer = std::move(answer), done = std::move(done)](const Status& logged) mutable {
        logged.ok() ? done(std::move(answer)) : done(logged.error());
      });
}

QueueBacklog QueueLeader::Backlog() {
  CatchUpWithTime();
  QueueBacklog backlog = backlog_.Backlog();
  trend_.Observe(backlog, core_.executor().NowUs());
  trend_.Fill(core_.executor().NowUs(), &backlog);
  backlog.delay_exceeds_retention = longest_delay_.ExceedsRetention();
  const auto report_stall = [&backlog](QueueStallReason stall_reason, std::string detail) {
    if (detail.empty()) return;
    backlog.stall_reason = stall_reason;
    backlog.stall_detail = std::move(detail);
  };
  const bool has_more =
      core_.table.next() < core_.end_offset() || (order_ && order_->has_unread_keys());
  if (has_more && acquirer_.IsFull()) report_stall(QueueStallReason::kFull, acquirer_.WhyFull());
  report_stall(QueueStallReason::kDeadLetters, dead_letter_writer_.stall_reason());
  report_stall(QueueStallReason::kDamaged, acquirer_.damage());
  report_stall(QueueStallReason::kBucket, acquirer_.fallback().stall_reason());
  if (order_) order_->ReportStall(&backlog);
  return backlog;
}

// ---- the end of a turn ----

void QueueLeader::SchedulePoll() {
  // The destructors of the leader's parts may still report changes.
  if (core_.lifetime().watch().has_ended() || poll_scheduled_.is_set()) return;
  core_.executor().Defer(core_.lifetime().Guard([this, hold = poll_scheduled_.Set()] {
    hold.Release();
    if (clean_up_at_us_ == 0) clean_up_at_us_ = core_.executor().NowUs() + kCleanUpAfterUs;
    Poll();
  }));
}

void QueueLeader::Poll() {
  const int64_t now_us = core_.executor().NowUs();
  CatchUpWithTime();
  if (order_ && !MustKeepOrder()) RestartOrder();
  if (order_) order_->Poll();
  dead_letter_writer_.Poll();
  journal_.Write();
  backlog_.Update();
  trend_.CountFinished(core_.applied(), now_us);
  WakeWatchers(now_us);
  watchers_.Expire(now_us);
  if (clean_up_at_us_ != 0 && now_us >= clean_up_at_us_) CleanUp(now_us);
  ArmTimer(now_us);
}

void QueueLeader::CatchUpWithTime() {
  DeliveryTable& table = core_.table;
  const int64_t available = table.records(RecordState::kAvailable);
  const int64_t locked = table.records(RecordState::kAcquired);
  if (const auto* lock = table.First(RecordState::kAcquired);
      lock != nullptr && lock->value.until <= core_.executor().NowUs()) {
    // After a pause or a slow read: a delivery that has not left the leader has not failed.
    const ClockReading now = core_.Now();
    acquirer_.UnlockUnanswered(now.us - (core_.config.lock_ms * 1000));
    table.ExpireLocks(now);
  }
  const auto date_ms = table.runs(RecordState::kDelayed) > 0 ? core_.AgreedDateMs() : std::nullopt;
  if (date_ms) table.MakeDueAvailable(*date_ms, core_.Now());
  if (available != table.records(RecordState::kAvailable) ||
      locked != table.records(RecordState::kAcquired))
    SchedulePoll();
}

/// Wakes one worker at first. If records are left after its request, the next poll wakes another.
void QueueLeader::WakeWatchers(int64_t now_us) {
  if (watchers_.empty() || !acquirer_.is_idle() || !acquirer_.HasWork()) {
    wake_more_at_us_ = 0;
    next_wakes_ = 1;
    return;
  }
  if (now_us < wake_more_at_us_) return;
  wake_more_at_us_ = now_us + kWakeMoreAfterUs;
  watchers_.Wake(std::exchange(next_wakes_, std::min(2 * next_wakes_, Watchers::kMost)));
}

void QueueLeader::CleanUp(int64_t now_us) {
  backlog_.ReadOldestTimestamp();
  longest_delay_.Search();
  acquirer_.ExpireDueRecords(now_us);
  if (!std::exchange(was_asked_, false) && acquirer_.is_idle()) acquirer_.DropBatches();
  clean_up_at_us_ = acquirer_.keeps_batches() ? now_us + kCleanUpAfterUs : 0;
}

void QueueLeader::ArmTimer(int64_t now_us) {
  int64_t at_us = watchers_.next_deadline_us().value_or(INT64_MAX);
  for (const int64_t one : {wake_more_at_us_, clean_up_at_us_}) {
    if (one != 0) at_us = std::min(at_us, one);
  }
  if (const auto* lock = core_.table.First(RecordState::kAcquired)) {
    at_us = std::min(at_us, lock->value.until);
  }
  if (const auto* delayed = core_.table.First(RecordState::kDelayed);
      delayed && !watchers_.empty()) {
    const std::optional<int64_t> date_ms = core_.AgreedDateMs();
    const int64_t left_ms = date_ms ? delayed->value.until - *date_ms : INT64_MAX;
    at_us = std::min(at_us, now_us + std::clamp<int64_t>(left_ms, 0, kPollAgainUs / 1000) * 1000);
  }
  if (!watchers_.empty() && core_.table.suspects_wait_until_us() > now_us) {
    at_us = std::min(at_us, core_.table.suspects_wait_until_us());
  }
  const bool awaits_settings = order_ && !core_.config.keeps_key_order;
  if (!watchers_.empty() && (awaits_settings || acquirer_.IsFull())) {
    at_us = std::min(at_us, now_us + kPollAgainUs);
  }
  if (at_us == INT64_MAX || (timer_.is_pending() && timer_at_us_ <= at_us)) return;
  timer_at_us_ = at_us;
  timer_.Start(std::max<int64_t>(at_us - now_us, 1), [this] { Poll(); });
}

}  // namespace jangada::server::queues
