#include "server/partition/compactor.h"

#include <algorithm>
#include <utility>

#include "base/troubles.h"
#include "server/cluster/cluster_clock.h"
#include "server/partition/bucket/uploader.h"

namespace jangada::server {
namespace {

/// Programs that were written for Kafka count on its active segment, which is never cleaned.
constexpr int64_t kSparedMs = 60'000;
constexpr int64_t kSoonUs = 20'000;
constexpr uint64_t kPhases = 64;  // the partitions of a node check at different moments

constexpr troubles::Trouble kNeedsLocalRecords{
    .kind = "compaction_needs_local_records",
    .severity = troubles::Severity::kWarning,
    .what = "a compacted partition whose oldest records are only in the bucket",
    .impact = "it is not compacted",
    .next = "set cleanup.policy=compact,delete, and delete those records or let them expire"};

}  // namespace

Compactor::Compactor(const Context& context)
    : context_(context),
      gauge_(context.shard, context.options.group, context.replica, context.config, times_,
             context.headers_true_from_ms),
      survey_(context.shard, context.options, context.replica) {
  times_.Note(NowUs(), context_.state.high_watermark());
  const auto phase = static_cast<int64_t>(context_.options.group.value() % kPhases) + 1;
  ArmTimer(context_.check_us * phase / static_cast<int64_t>(kPhases));
}

Compactor::~Compactor() {
  context_.shard.executor.Cancel(timer_);
  for (std::vector<Callback<Result<int64_t>>>* waiting : {&served_, &ordered_}) {
    for (auto& done : *waiting) {
      done(Error{ErrorCode::kNotLeader, "the partition's leader or policy has changed; try again"});
    }
  }
}

void Compactor::ArmTimer(int64_t delay_us) {
  delay_us_ = std::clamp<int64_t>(delay_us, 1, context_.check_us);
  context_.shard.executor.Cancel(timer_);
  timer_ = context_.shard.executor.After(delay_us_, [this] {
    const bool awaits_members = points().cleaned_everywhere < points().clean_point;
    ArmTimer(awaits_members ? delay_us_ + delay_us_ / 4 + 1 : context_.check_us);
    Check();
  });
}

void Compactor::Check() {
  times_.Note(NowUs(), context_.state.high_watermark());
  times_.ForgetUpTo(points().clean_point);
  if (IsHeldByBucket()) return;
  AskMembers();
  if (proposals_ == 0) RaiseHorizon();
  if (proposals_ == 0) RaiseMisdatedHorizon();
  Measure();
}

/// A pass could remove the tombstone of a value that only the bucket holds.
bool Compactor::IsHeldByBucket() {
  if (context_.state.has_remote_records()) troubles::Note(kNeedsLocalRecords);
  return context_.state.has_remote_records();
}

void Compactor::CompactNow(Callback<Result<int64_t>> done) {
  if (IsHeldByBucket()) {
    return done(
        Error{ErrorCode::kFailedPrecondition,
              std::string("this is ") + kNeedsLocalRecords.what + "; " + kNeedsLocalRecords.next});
  }
  ordered_.push_back(std::move(done));
  Measure();
}

void Compactor::OnConfigChanged() {
  gauge_.Forget();
  measured_ = {};
  measuring_ = false;
  for (auto& done : std::exchange(served_, {})) ordered_.push_back(std::move(done));
}

// ---- tombstones and markers ----

void Compactor::AskMembers() {
  if (survey_.is_asking() || points().cleaned_everywhere >= points().clean_point) return;
  survey_.Ask([this](int64_t cleaned) {
    // The date counts towards the horizon, so it is none that most nodes contradict.
    if (cleaned <= points().cleaned_everywhere || !context_.shard.MayDeleteByAge()) return;
    Propose({.cleaned_everywhere = cleaned, .date_ms = context_.shard.DateMs()});
  });
}

void Compactor::RaiseHorizon() {
  if (!context_.shard.MayDeleteByAge()) return;
  const int64_t horizon = context_.state.compaction().CleanedEverywhereBy(
      context_.shard.DateMs() - context_.config.delete_retention_ms);
  if (horizon > points().delete_horizon) Propose({.delete_horizon = horizon});
}

/// After most clocks were far ahead for a moment, the dates of "cleaned everywhere" stay in the
/// future. Then this leader counts `delete.retention.ms` itself, from when it sees an offset.
void Compactor::RaiseMisdatedHorizon() {
  const CleanPoints now = points();
  const int64_t latest_ms = context_.shard.DateMs() + ClusterClock::kFarMs;
  if (context_.state.compaction().CleanedEverywhereBy(latest_ms) >= now.cleaned_everywhere) return;
  if (misdated_offset_ <= now.delete_horizon) {
    misdated_offset_ = now.cleaned_everywhere;
    misdated_since_us_ = NowUs();
  }
  const int64_t waited_ms = (NowUs() - misdated_since_us_) / 1000;
  if (waited_ms > context_.config.delete_retention_ms && context_.shard.MayDeleteByAge()) {
    Propose({.delete_horizon = misdated_offset_});
  }
}

// ---- the clean point ----

Compactor::Extent Compactor::ExtentNow(bool at_once) const {
  const PartitionState& state = context_.state;
  const TopicConfig& config = context_.config;
  int64_t limit = state.last_stable_offset();
  // A restore may abort a pending commit, and then needs the values that it has replaced.
  if (context_.uploader != nullptr)
    limit = std::min(limit, context_.uploader->FirstPendingOffset());
  if (!at_once) {
    const int64_t spared_ms =
        std::min({kSparedMs, config.segment_ms, config.max_compaction_lag_ms});
    limit = std::min(limit, times_.OlderThan(spared_ms, NowUs()));
  }
  return {.from = std::max(points().clean_point, state.log_start_offset()),
          .limit = limit,
          .end = state.high_watermark(),
          .cleaned = context_.replica->cleaning().mark().clean_point};
}

/// Asks the store only when the answer may differ from the last one.
void Compactor::Measure() {
  if (measuring_) return;
  served_ = std::exchange(ordered_, {});
  const Extent extent = ExtentNow(/*at_once=*/!served_.empty());
  const bool is_known = extent == measured_ && served_.empty() && !gauge_.HasAged();
  measured_ = extent;
  if (is_known) return OnMeasured(dirt_);
  if (extent.from >= extent.end) return OnMeasured({});
  measuring_ = true;
  gauge_.Measure(extent.from, extent.limit, [this](const Dirt& dirt) {
    measuring_ = false;
    OnMeasured(dirt);
  });
}

void Compactor::OnMeasured(const Dirt& dirt) {
  dirt_ = dirt;
  const bool can_clean = dirt.cleanable_to > std::max(measured_.from, points().clean_point);
  if (served_.empty()) {
    if (can_clean && proposals_ == 0 && IsWorthCleaning()) {
      Propose({.clean_point = dirt.cleanable_to});
    }
  } else {
    ArmTimer(kSoonUs);
    if (can_clean) {
      Propose({.clean_point = dirt.cleanable_to}, std::exchange(served_, {}));
    } else {
      for (auto& done : std::exchange(served_, {})) done(points().clean_point);
    }
  }
  if (!ordered_.empty()) Measure();
}

bool Compactor::IsWorthCleaning() const {
  const TopicConfig& config = context_.config;
  if (measured_.cleaned < points().clean_point) return false;  // the sizes are about to change
  const int64_t age_ms = DirtAgeMs();
  if (age_ms >= config.max_compaction_lag_ms) return true;
  const auto cleanable = static_cast<double>(dirt_.cleanable_bytes);
  const double ratio = cleanable / (cleanable + static_cast<double>(dirt_.clean_bytes));
  return ratio >= config.min_cleanable_dirty_ratio &&
         (dirt_.cleanable_bytes >= context_.min_dirty_bytes || age_ms >= config.segment_ms);
}

/// The first dirty batch's timestamp outlasts a change of the leader.
int64_t Compactor::DirtAgeMs() const {
  const int64_t seen_ms = times_.AgeMsOf(measured_.from, NowUs());
  if (dirt_.first_timestamp_ms < 0 || !context_.shard.MayDeleteByAge()) return seen_ms;
  return std::max(seen_ms, context_.shard.DateMs() - dirt_.first_timestamp_ms);
}

/// What fails is found again at the next check.
void Compactor::Propose(const CompactCommand& command,
                        std::vector<Callback<Result<int64_t>>> waiting) {
  ++proposals_;
  if (context_.uploader == nullptr) return Append(command, std::move(waiting));
  // The bucket must get each record, and each tombstone above all, before a pass removes it.
  auto on_uploaded = [this, lifetime = lifetime_.watch(), command,
                      waiting = std::move(waiting)](Status uploaded) mutable {
    if (lifetime.has_ended())
      uploaded = Error{ErrorCode::kNotLeader, "the leader has changed; try again"};
    if (uploaded.ok()) return Append(command, std::move(waiting));
    if (!lifetime.has_ended()) --proposals_;
    for (auto& done : waiting) done(uploaded.error());
  };
  context_.uploader->AwaitChunks(std::max(command.clean_point, command.delete_horizon),
                                 std::move(on_uploaded));
}

void Compactor::Append(const CompactCommand& command,
                       std::vector<Callback<Result<int64_t>>> waiting) {
  auto on_applied = [this, lifetime = lifetime_.watch(), clean_point = command.clean_point,
                     waiting = std::move(waiting)](const Result<Proposed>& proposed) mutable {
    if (!lifetime.has_ended()) --proposals_;
    for (auto& done : waiting) {
      done(proposed.ok() ? Result<int64_t>(clean_point) : proposed.error());
    }
  };
  context_.replica->Append(raft::EntryType::kCommand, EncodeCommand(command), 0,
                           std::move(on_applied));
}

CompactionView Compactor::View() const {
  const LogCleaning& cleaning = context_.replica->cleaning();
  const storage::CleanedMark& mark = cleaning.mark();
  const CleanPoints now = points();
  CompactionView view{
      .clean_point = now.clean_point,
      .cleaned_here = mark.clean_point,
      .cleaned_everywhere = now.cleaned_everywhere,
      .delete_horizon = now.delete_horizon,
      .dirty_bytes = dirty_bytes(),
      .log_bytes = context_.shard.store.LogBytes(context_.options.group).value_or(0),
      .pending_ms = cleaning.pending_us() / 1000,
      .last_pass_ms = mark.ended_ms,
      .last_pass_duration_ms = mark.duration_ms,
      .last_pass_removed_records = mark.removed_records};
  survey_.Describe(&view);
  return view;
}

int64_t Compactor::dirty_bytes() const {
  const int64_t clean_point = points().clean_point;
  if (clean_point <= measured_.from) return dirt_.dirty_bytes;
  return std::max<int64_t>(0, dirt_.dirty_bytes - dirt_.cleanable_bytes);
}

}  // namespace jangada::server
