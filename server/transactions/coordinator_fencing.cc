// What a coordinator does after logs went back in time, so that no producer commits a transaction
// of which a part is lost. If its own log went back, it fences all its producers: after a restore
// before it serves, after a recovery by a command that the recovery appends. If only the logs of
// participants did, it aborts their transactions, and those producers may go on.
#include <algorithm>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/log.h"
#include "server/transactions/coordinator.h"

namespace jangada::server::transactions {
namespace {

constexpr int64_t kFenceAgainUs = 100'000;

/// Answers once every abort has: with the last error, or else with their number.
class AbortsUnderWay {
 public:
  AbortsUnderWay(size_t count, Callback<Result<size_t>> done)
      : left_(count), outcome_(count), done_(std::move(done)) {}

  void OnAnswer(const Status& aborted) {
    const bool ended_meanwhile =
        !aborted.ok() && aborted.error().code == ErrorCode::kInvalidTransactionState;
    if (!aborted.ok() && !ended_meanwhile) outcome_ = aborted.error();
    if (--left_ == 0) done_(outcome_);
  }

 private:
  size_t left_;
  Result<size_t> outcome_;
  Callback<Result<size_t>> done_;
};

}  // namespace

// ---- this log went back ----

bool Coordinator::MustFence() const {
  return !restored_cluster_.IsZero() && restored_cluster_ != table_.restored_cluster();
}

void Coordinator::FenceIfRestored() {
  const ClusterMetadataPtr metadata = options_.host->metadata();
  restored_cluster_ = metadata->restored ? metadata->cluster_id : Uuid();
  if (MustFence()) ProposeFence(/*delay_us=*/0);
}

void Coordinator::ProposeFence(int64_t delay_us) {
  context_.executor.After(delay_us, lifetime_.Guard([this] {
    if (!replica_.IsReadyLeader() || !MustFence()) return;
    replica_.Append(raft::EntryType::kCommand, EncodeCommand(FenceCommand{restored_cluster_}), 0,
                    lifetime_.Guard([this](const Result<Proposed>& proposed) {
                      if (!proposed.ok()) ProposeFence(kFenceAgainUs);
                    }));
  }));
}

void Coordinator::OnFenced() {
  if (markers_ == nullptr || table_.ids().empty()) return;
  log::Info("fenced transactional producers group={} ids={} open={}",
            options_.replica.group.value(), table_.ids().size(), open_since_us_.size());
  for (const auto& [id, since_us] : open_since_us_) markers_->OnChanged(id);
}

// ---- the logs of participants went back ----

/// A participant may have lost the marker of a pending commit. That commit would never be whole,
/// and a restore would abort all that follow it.
void Coordinator::ForceWatermark() {
  if (table_.pending().commits().empty()) return;
  const int64_t now_ms = context_.AgreedDateMs();
  bucket::AdvanceWatermark force{.watermark = {.forced_ms = now_ms}, .date_ms = now_ms};
  force.watermark.through.Raise(table_.pending().commits().back().stamp);
  // If this is lost, the watermark is forced after an hour.
  replica_.Append(raft::EntryType::kCommand, EncodeCommand(force), 0,
                  [](const Result<Proposed>&) {});
}

void Coordinator::AbortInvolving(std::vector<GroupId> participants, Callback<Result<size_t>> done) {
  if (const Status ready = replica_.CheckReadyLeader(); !ready.ok()) return done(ready.error());
  std::ranges::sort(participants);
  // The empty id is no producer's: this only waits until all earlier commands are applied.
  Read("", [this, participants = std::move(participants),
            done = std::move(done)](const Result<const KeptId*>& read) mutable {
    if (!read.ok()) return done(read.error());
    ForceWatermark();
    const auto is_named = [&participants](GroupId group) {
      return std::ranges::binary_search(participants, group);
    };
    std::vector<std::pair<std::string, TransactionNumber>> involved;
    for (const auto& [id, since_us] : open_since_us_) {
      const std::optional<Transaction>& ongoing = table_.Find(id)->ongoing;
      if (ongoing && std::ranges::any_of(ongoing->participants, is_named)) {
        involved.emplace_back(id, ongoing->number);
      }
    }
    if (involved.empty()) return done(size_t{0});
    const auto aborts = std::make_shared<AbortsUnderWay>(involved.size(), std::move(done));
    for (const auto& [id, number] : involved) {
      AbortOngoing(id, number, [aborts](const Status& aborted) { aborts->OnAnswer(aborted); });
    }
  });
}

}  // namespace jangada::server::transactions
