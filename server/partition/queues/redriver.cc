#include "server/partition/queues/redriver.h"

#include <algorithm>
#include <utility>

namespace jangada::server::queues {
namespace {

constexpr int kRedriveStepsOfTurn = 2'000;
/// The operator's call must not time out. Records that were not reached by then stay dead.
constexpr int64_t kLongestRedriveUs = 2'000'000;
constexpr size_t kRedriveReadBytes = 64 << 10;
constexpr size_t kMostNamedRanges = 200;
constexpr const char* kAwaitsDeadLetters =
    "a record can be redriven or discarded only once its dead letter is written; the queue's "
    "description says what holds that up";

/// The chosen records that wait for their dead letters.
int64_t CountDying(const DeliveryTable& table, const auto& chosen) {
  if (table.records(RecordState::kArchiving) == 0) return 0;
  int64_t dying = 0;
  for (const auto& range : chosen) {
    for (const auto& run : table.Within(range.offsets)) {
      if (run.value.state == RecordState::kArchiving) dying += run.offsets.size();
    }
  }
  return dying;
}

}  // namespace

Redriver::~Redriver() {
  if (done_) done_(QueueMoved());
}

QueueOutcome Redriver::List(int64_t from_offset) const {
  const QueueState& state = core_.applied();
  QueueOutcome listed;
  for (int64_t offset = from_offset; const auto* run = state.dead.FirstFrom(offset); ++offset) {
    if (listed.dead.size() == kMostListed) {
      listed.still_dead = 1;
      break;
    }
    offset = std::max(offset, run->offsets.first);
    const auto reasons = state.reasons.Within({offset, offset + 1});
    listed.dead.push_back({offset, reasons.empty() ? "" : reasons.front().value});
  }
  return listed;
}

void Redriver::Resolve(const QueueOrder& order, Callback<Result<QueueOutcome>> done) {
  if (busy_.is_set()) {
    return done(Error{ErrorCode::kUnavailable, "another redrive of the queue is under way"});
  }
  hold_ = busy_.Set();
  done_ = std::move(done);
  kind_ = order.kind;
  chosen_ = {};
  if (kind_ == QueueOrder::Kind::kRedrive) chosen_.Put({0, INT64_MAX}, {});
  for (const OffsetRange& offsets : order.chosen) chosen_.Put(offsets.Within({0, INT64_MAX}), {});
  if (is_last_applied_) return Begin();
  // Commands are applied in order, so an empty one that commits proves that the last redrive has.
  journal_.Amend();
  journal_.Await(core_.lifetime().Guard([this](const Status& committed) {
    if (committed.ok()) return Begin();
    hold_.Release();
    std::exchange(done_, {})(committed.error());
  }));
}

void Redriver::Begin() {
  is_last_applied_ = false;
  outcome_ = {};
  if (kind_ == QueueOrder::Kind::kRedrive) {
    outcome_ = {.gone = core_.applied().gone, .gone_offsets = core_.applied().gone_offsets};
    journal_.Amend().forgets_gone = true;
  }
  next_ = 0;
  deadline_us_ = core_.executor().NowUs() + kLongestRedriveUs;
  Walk();
}

OffsetRange Redriver::NextDead() const {
  for (int64_t from = next_; const auto* chosen = chosen_.FirstFrom(from);) {
    from = std::max(from, chosen->offsets.first);
    const auto* dead = core_.applied().dead.FirstFrom(from);
    if (dead == nullptr) break;
    const OffsetRange both = dead->offsets.Within({from, chosen->offsets.end});
    if (!both.empty()) return both;
    from = dead->offsets.first;
  }
  return {};
}

void Redriver::Walk() {
  core_.on_change();
  const int64_t clean_point = core_.partition.state().compaction().points().clean_point;
  for (int steps = 0; steps < kRedriveStepsOfTurn; ++steps) {
    const OffsetRange dead = NextDead();
    if (dead.empty()) return Finish("");
    if (core_.executor().NowUs() > deadline_us_)
      return Finish("one call works for 2 s at most; repeat it");
    if (kind_ == QueueOrder::Kind::kDiscardChosen) {
      next_ = dead.end;
      core_.table.Reopen(dead);
      core_.table.Skip(dead);
      outcome_.discarded += dead.size();
    } else if (acquirer_.IsFull()) {
      return Finish(
          "the queue has no room for them; redrive again once its workers have caught up");
    } else if (dead.first >= clean_point) {
      Reopen(dead, /*are_gone=*/false);
    } else if (!ReopenCompacted(dead)) {
      return;
    }
  }
  ResumeLater({});
}

void Redriver::ResumeLater(const Status& read) {
  core_.executor().Post(core_.lifetime().Guard([this, read] {
    if (read.ok()) return Walk();
    Finish("offset " + std::to_string(NextDead().first) +
           " cannot be read: " + read.error().message);
  }));
}

bool Redriver::ReopenCompacted(OffsetRange offsets) {
  const std::optional<BatchWindow::Extent> extent = window_.Find(offsets.first);
  if (!extent) {
    const auto on_read = [this, first = offsets.first](const Result<FetchResult>& read) {
      if (!read.ok()) return ResumeLater(read.error());
      window_.Fill(*read, first);
      if (window_.Find(first)) return ResumeLater({});
      ResumeLater(Error{ErrorCode::kUnavailable, "the log is being rewritten; redrive again"});
    };
    core_.read({.offset = offsets.first, .max_bytes = kRedriveReadBytes},
               core_.lifetime().Guard(on_read));
    return false;
  }
  offsets = offsets.Within(extent->offsets);
  const std::shared_ptr<KeptBatch>& batch = extent->batch;
  if (batch == nullptr || !batch->has_holes()) {
    Reopen(offsets, /*are_gone=*/batch == nullptr);
  } else if (const std::optional<UnpackedBatch>& unpacked = batch->unpacked) {
    const OffsetRange filled = unpacked->Filled(offsets);
    Reopen(filled.empty() ? unpacked->Hole(offsets) : filled, /*are_gone=*/filled.empty());
  } else {
    const auto on_unpacked = [this, batch](Result<UnpackedBatch> result) {
      if (!result.ok()) return ResumeLater(result.error());
      batch->unpacked = *std::move(result);
      ResumeLater({});
    };
    RunAside(
        core_.partition.options().workers, core_.caller_key, core_.executor(),
        [stored = batch->stored] { return UnpackedBatch::Of(stored); },
        core_.lifetime().Guard(on_unpacked));
    return false;
  }
  return true;
}

void Redriver::Reopen(OffsetRange offsets, bool are_gone) {
  next_ = offsets.end;
  core_.table.Reopen(offsets);
  (are_gone ? outcome_.gone : outcome_.redriven) += offsets.size();
  if (!are_gone) {
    if (order_) order_->OnRedriven(offsets);
    return;
  }
  core_.table.Skip(offsets);
  std::vector<OffsetRange>& named = outcome_.gone_offsets;
  if (!named.empty() && named.back().end == offsets.first) {
    named.back().end = offsets.end;
  } else if (named.size() < kMostNamedRanges) {
    named.push_back(offsets);
  }
}

void Redriver::Finish(const std::string& stop_cause) {
  window_.Clear();
  for (OffsetRange dead = NextDead(); !dead.empty(); dead = NextDead()) {
    outcome_.still_dead += dead.size();
    next_ = dead.end;
  }
  outcome_.stop_cause = stop_cause;
  if (const int64_t dying = CountDying(core_.table, chosen_.Within({0, INT64_MAX})); dying > 0) {
    outcome_.still_dead += dying;
    if (stop_cause.empty()) outcome_.stop_cause = kAwaitsDeadLetters;
  }
  journal_.Amend();  // so that the answer waits for all that was reopened before
  auto on_applied = core_.lifetime().Guard([this] { is_last_applied_ = true; });
  journal_.Await([outcome = std::move(outcome_), hold = std::exchange(hold_, {}), on_applied,
                  done = std::exchange(done_, {})](const Status& logged) mutable {
    hold.Release();
    if (!logged.ok()) return done(logged.error());
    on_applied();
    done(std::move(outcome));
  });
}

}  // namespace jangada::server::queues
