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

}  // namespace

Redriver::~Redriver() {
  if (done_) done_(QueueMoved());
}

void Redriver::Redrive(Callback<Result<QueueOutcome>> done) {
  if (busy_.is_set()) {
    return done(Error{ErrorCode::kUnavailable, "another redrive of the queue is under way"});
  }
  hold_ = busy_.Set();
  done_ = std::move(done);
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
  outcome_ = {.gone = core_.applied().gone, .gone_offsets = core_.applied().gone_offsets};
  journal_.Amend().forgets_gone = true;
  next_ = 0;
  deadline_us_ = core_.executor().NowUs() + kLongestRedriveUs;
  Walk();
}

OffsetRange Redriver::NextDead() const {
  const auto* run = core_.applied().dead.FirstFrom(next_);
  return run == nullptr ? OffsetRange() : run->offsets.Within({next_, INT64_MAX});
}

void Redriver::Walk() {
  core_.on_change();
  const int64_t clean_point = core_.partition.state().compaction().points().clean_point;
  for (int steps = 0; steps < kRedriveStepsOfTurn; ++steps) {
    const OffsetRange dead = NextDead();
    if (dead.empty() || acquirer_.IsFull() || core_.executor().NowUs() > deadline_us_) {
      return Finish();
    }
    if (dead.first >= clean_point) {
      Reopen(dead, /*are_gone=*/false);
    } else if (!ReopenCompacted(dead)) {
      return;
    }
  }
  ResumeLater(/*can_continue=*/true);
}

void Redriver::ResumeLater(bool can_continue) {
  core_.executor().Post(
      core_.lifetime().Guard([this, can_continue] { can_continue ? Walk() : Finish(); }));
}

bool Redriver::ReopenCompacted(OffsetRange offsets) {
  const std::optional<BatchWindow::Extent> extent = window_.Find(offsets.first);
  if (!extent) {
    const auto on_read = [this, first = offsets.first](const Result<FetchResult>& read) {
      if (read.ok()) window_.Fill(*read, first);
      ResumeLater(read.ok() && window_.Find(first));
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
      if (result.ok()) batch->unpacked = *std::move(result);
      ResumeLater(batch->unpacked.has_value());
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
  if (!are_gone) return;
  core_.table.Skip(offsets);
  std::vector<OffsetRange>& named = outcome_.gone_offsets;
  if (!named.empty() && named.back().end == offsets.first) {
    named.back().end = offsets.end;
  } else if (named.size() < kMostNamedRanges) {
    named.push_back(offsets);
  }
}

void Redriver::Finish() {
  window_.Clear();
  for (const auto& run : core_.applied().dead.Within({next_, INT64_MAX})) {
    outcome_.still_dead += run.offsets.size();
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
