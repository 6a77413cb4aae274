#include "server/node/upkeep/eraser.h"

#include <algorithm>
#include <string>
#include <utility>

#include "base/clock.h"
#include "base/log.h"
#include "server/cluster/fields.h"

namespace jangada::server {
namespace {

constexpr int64_t kRetryUs = 10 * kMinuteUs;
constexpr size_t kMaxVisits = 64;
/// A replica may be about to learn of a deletion, be busy with a checkpoint, or be being removed.
constexpr int kTries = 150;
constexpr int64_t kTryToEraseEveryUs = 20'000;

}  // namespace

Eraser::Eraser(Context context) : context_(std::move(context)) {
  if (const auto loaded = fields::Decode<Note>(context_.memory.loaded); loaded.ok()) {
    note_ = *loaded;
  }
  state_.erased_before_ms = note_.erased_before_ms;
}

void Eraser::Start() {
  started_at_us_ = context_.executor.NowUs();
  const bool is_new = note_.erased_before_ms == 0 && context_.store.Groups().empty();
  if (is_new) Save(context_.executor.WallNowMs());
  Publish();
  timer_ = context_.executor.After(kMinuteUs, [this] { Look(); });
}

void Eraser::Stop() {
  context_.executor.Cancel(std::exchange(timer_, 0));
  stopped_ = true;
}

EraseState Eraser::state() const {
  std::unique_lock lock(mutex_);
  EraseState state = state_;
  lock.unlock();
  for (const storage::DamagedStore& store : context_.store.damaged_stores()) {
    state.damaged_stores.push_back(store.path);
  }
  return state;
}

int64_t Eraser::AgeMs() const {
  return std::abs(context_.executor.WallNowMs() - note_.erased_before_ms);
}

void Eraser::Look() {
  timer_ = context_.executor.After(kMinuteUs, [this] { Look(); });
  const bool is_due =
      2 * AgeMs() >= context_.within_ms && context_.executor.NowUs() >= retry_at_us_;
  if (is_due && !pass_.running) BeginPass();
  Publish();
}

void Eraser::EraseNow() {
  if (stopped_) return;
  pass_.is_asked_again = pass_.running;
  if (!pass_.running) BeginPass();
}

void Eraser::BeginPass() {
  pass_ = {.running = true, .began_at_ms = context_.executor.WallNowMs()};
  Publish();
  // The controller first and alone: what it applies removes other groups.
  ++pass_.visits;
  Try({.group = kControllerGroup, .tries_left = kTries});
}

void Eraser::VisitMore() {
  for (; !pass_.groups.empty() && pass_.visits < kMaxVisits; pass_.groups.pop_back()) {
    ++pass_.visits;
    Try({.group = pass_.groups.back(), .tries_left = kTries});
  }
  if (pass_.visits > 0) return;
  context_.store.EraseDeleted(context_.executor, [this](const Status& erased) { EndPass(erased); });
}

void Eraser::Try(Visit visit) {
  context_.with_replica(visit.group, [this, visit](Replica* replica) mutable {
    if (replica != nullptr && visit.held == 0) visit.held = replica->status().last.index;
    auto back = [this, visit](Status status) {
      context_.executor.Post([this, visit, status = std::move(status)] { OnTried(visit, status); });
    };
    if (replica == nullptr) return back(Error{ErrorCode::kUnavailable, "its replica does not run"});
    // Without a leader nothing more is applied, so the last try takes what there is.
    if (replica->applied() < visit.held && visit.tries_left > 0) {
      return back(Error{ErrorCode::kUnavailable, "its replica is behind"});
    }
    replica->DropDeleted(std::move(back));
  });
}

void Eraser::OnTried(Visit visit, const Status& status) {
  if (stopped_) return;
  const bool has_failed = !status.ok() && context_.store.LogBytes(visit.group).has_value();
  if (has_failed && visit.tries_left-- > 0) {
    context_.executor.After(kTryToEraseEveryUs, [this, visit] {
      if (!stopped_) Try(visit);
    });
    return;
  }
  if (has_failed && pass_.outcome.ok()) {
    const ClusterMetadataPtr metadata = context_.metadata.Get();
    const auto topic = metadata->FindTopicOfGroup(visit.group);
    const std::string name =
        topic == nullptr
            ? "group " + std::to_string(visit.group.value())
            : topic->name + "/" + std::to_string(metadata->FindGroup(visit.group)->partition);
    pass_.outcome = Error{status.error().code, name + " was left out: " + status.error().message};
  }
  if (visit.group == kControllerGroup) {
    pass_.groups = context_.store.Groups();
    std::erase(pass_.groups, kControllerGroup);
  }
  --pass_.visits;
  VisitMore();
}

void Eraser::EndPass(const Status& erased) {
  if (stopped_) return;
  last_outcome_ = erased.ok() ? pass_.outcome : erased;
  if (last_outcome_.ok()) {
    Save(pass_.began_at_ms);
    log::Info("erased deleted records took_ms={}", AgeMs());
  } else {
    retry_at_us_ = context_.executor.NowUs() + kRetryUs;
    log::Warn("not all deleted records were erased error=\"{}\"", last_outcome_.error().message);
  }
  if (pass_.is_asked_again) return BeginPass();
  pass_.running = false;
  Publish();
}

void Eraser::Save(int64_t erased_before_ms) {
  note_.erased_before_ms = erased_before_ms;
  if (context_.memory.save) context_.memory.save(std::string(fields::Encode(note_).view()));
}

void Eraser::Publish() {
  // A node that was down gets the time for one pass.
  const int64_t uptime_ms = (context_.executor.NowUs() - started_at_us_) / 1000;
  const bool had_its_chance = !last_outcome_.ok() || 2 * uptime_ms > context_.within_ms;
  const std::lock_guard lock(mutex_);
  state_ = {.running = pass_.running,
            .erased_before_ms = note_.erased_before_ms,
            .error = last_outcome_.ok() ? "" : last_outcome_.error().message,
            .is_overdue = had_its_chance && AgeMs() > context_.within_ms};
}

}  // namespace jangada::server
