#include "server/node/upkeep/scrubber.h"

#include <algorithm>
#include <utility>

#include "base/clock.h"
#include "base/log.h"
#include "server/cluster/fields.h"

namespace jangada::server {
namespace {

constexpr int64_t kStepBytes = 1 << 20;
constexpr double kLeastBytesPerSecond = 1 << 20;
/// Of a step, so that thousands of small partitions are no burst of reads.
constexpr int64_t kLeastPauseUs = 10'000;

}  // namespace

Scrubber::Scrubber(Context context) : context_(std::move(context)) {
  if (const auto loaded = fields::Decode<Place>(context_.memory.loaded); loaded.ok()) {
    place_ = *loaded;
  }
  state_.completed_at_ms = place_.completed_at_ms;
}

void Scrubber::Start() { Later(kMinuteUs, &Scrubber::BeginIfDue); }

void Scrubber::Stop() {
  context_.executor.Cancel(std::exchange(timer_, 0));
  ++pass_;
  stopped_ = true;
  if (state_.running) Save();
}

ScrubState Scrubber::state() const {
  const std::lock_guard lock(mutex_);
  return state_;
}

void Scrubber::ScrubNow() {
  if (stopped_ || std::exchange(hurries_, true)) return;
  place_.running = false;
  RunPass();
}

void Scrubber::BeginIfDue() {
  if (context_.interval_ms == 0) return;
  // The clock may have been far ahead when the last pass began.
  const int64_t age_ms = std::abs(context_.executor.WallNowMs() - place_.began_at_ms);
  if (place_.running || age_ms >= context_.interval_ms) return RunPass();
  Later(kMinuteUs, &Scrubber::BeginIfDue);
}

void Scrubber::RunPass() {
  context_.executor.Cancel(std::exchange(timer_, 0));
  ++pass_;
  if (!place_.running) {
    place_ = {.began_at_ms = context_.executor.WallNowMs(),
              .completed_at_ms = place_.completed_at_ms,
              .running = true};
  }
  ScrubState state{.running = true, .completed_at_ms = place_.completed_at_ms};
  groups_ = context_.store.Groups();
  for (const GroupId group : groups_) {
    const int64_t bytes = context_.store.LogBytes(group).value_or(0);
    state.total_bytes += bytes;
    if (group < place_.group) state.checked_bytes += bytes;
  }
  std::erase_if(groups_, [this](GroupId group) { return group < place_.group; });
  std::ranges::reverse(groups_);
  {
    const std::lock_guard lock(mutex_);
    state_ = state;
  }
  log::Info("scrubbing the store bytes={} from_group={}", state.total_bytes, place_.group.value());
  file_place_ = 0;
  const bool has_begun_logs = place_.group != GroupId() || place_.index != 0;
  context_.scrub_file && !has_begun_logs ? NextFile() : NextGroup();
}

void Scrubber::NextFile() {
  context_.scrub_file(file_place_, [this, pass = pass_](const auto& checked) {
    if (pass == pass_) OnFileChecked(checked);
  });
}

void Scrubber::OnFileChecked(const Result<storage::FileScrub>& checked) {
  if (!checked.ok()) log::Error("cannot scrub a file error=\"{}\"", checked.error().message);
  const auto step = checked.ok() ? *checked : storage::FileScrub();
  {
    const std::lock_guard lock(mutex_);
    state_.mended_files += step.mended;
    state_.damaged_files += step.damaged;
    state_.unchecked_groups += checked.ok() ? 0 : 1;
  }
  file_place_ = step.next;
  GoOn(step.bytes, step.next == 0 ? &Scrubber::NextGroup : &Scrubber::NextFile);
}

void Scrubber::NextGroup() {
  if (groups_.empty()) return EndPass();
  if (std::exchange(place_.group, groups_.back()) != groups_.back()) place_.index = 0;
  groups_.pop_back();
  // A log may grow faster than it is read here: what is appended from now on waits for a later
  // pass.
  group_bytes_left_ = context_.store.LogBytes(place_.group).value_or(0) + kStepBytes;
  Step();
}

void Scrubber::Step() {
  context_.store.Verify(place_.group, {place_.index, UINT64_MAX}, kStepBytes, context_.executor,
                        [this, pass = pass_](const auto& verified) {
                          if (pass == pass_) OnVerified(verified);
                        });
}

void Scrubber::OnVerified(const Result<storage::LogStore::Verified>& verified) {
  if (!verified.ok()) {
    log::Error("cannot scrub a replica group={} index={} error=\"{}\"", place_.group.value(),
               place_.index, verified.error().message);
  }
  const auto step = verified.ok() ? *verified : storage::LogStore::Verified();
  const auto bytes = static_cast<int64_t>(step.bytes);
  {
    const std::lock_guard lock(mutex_);
    state_.checked_bytes = std::min(state_.checked_bytes + bytes, state_.total_bytes);
    state_.damaged_entries += step.damaged;
    state_.unchecked_groups += verified.ok() ? 0 : 1;
  }
  if (step.damaged > 0) context_.on_damage(place_.group);
  if (step.next != 0) place_.index = step.next;
  group_bytes_left_ -= bytes;
  if (context_.executor.NowUs() - saved_at_us_ >= kMinuteUs) Save();
  GoOn(bytes, step.next == 0 || group_bytes_left_ < 0 ? &Scrubber::NextGroup : &Scrubber::Step);
}

void Scrubber::GoOn(int64_t bytes, void (Scrubber::*step)()) {
  if (hurries_) return (this->*step)();
  // The logs take half of the interval at most, so that a node that is often down still ends it.
  const double needed =
      2'000.0 * static_cast<double>(state_.total_bytes) / static_cast<double>(context_.interval_ms);
  const double seconds = static_cast<double>(bytes) / std::max(needed, kLeastBytesPerSecond);
  const auto pause_us = static_cast<int64_t>(seconds * 1e6);
  Later(step == &Scrubber::Step ? pause_us : std::max(pause_us, kLeastPauseUs), step);
}

void Scrubber::EndPass() {
  place_.running = hurries_ = false;
  if (!HasFailed()) place_.completed_at_ms = context_.executor.WallNowMs();
  {
    const std::lock_guard lock(mutex_);
    state_.running = false;
    state_.checked_bytes = state_.total_bytes;
    state_.completed_at_ms = place_.completed_at_ms;
  }
  log::Info(
      "scrubbed the store bytes={} damaged_entries={} unchecked_groups={} mended_files={} "
      "damaged_files={}",
      state_.total_bytes, state_.damaged_entries, state_.unchecked_groups, state_.mended_files,
      state_.damaged_files);
  Save();
  Later(kMinuteUs, &Scrubber::BeginIfDue);
}

void Scrubber::Later(int64_t delay_us, void (Scrubber::*step)()) {
  context_.executor.Cancel(timer_);
  timer_ = context_.executor.After(delay_us, [this, step] {
    timer_ = 0;
    (this->*step)();
  });
}

void Scrubber::Save() {
  saved_at_us_ = context_.executor.NowUs();
  Place saved = place_;
  // A restart forgets what the pass has found, so one that has failed begins anew.
  if (HasFailed()) {
    saved.group = GroupId();
    saved.index = 0;
  }
  if (context_.memory.save) context_.memory.save(std::string(fields::Encode(saved).view()));
}

}  // namespace jangada::server
