#include "server/partition/mirror/fence.h"

#include <utility>

namespace jangada::server {
namespace {

constexpr int64_t kProposeFenceAgainUs = 100'000;

}  // namespace

Result<bool> MirrorFence::IsMirror() {
  const uint64_t wanted = core_.config().mirror_generation;
  if (wanted > proposed_.generation) {
    // A new mirror is empty, and a demoted topic is its future source's past. A restored log may be
    // of any age.
    const bool is_restored = core_.options().is_restored && proposed_.generation == 0 &&
                             core_.config().mirror_first_term > 0;
    TRY(Propose(
        {.generation = wanted, .complete_ms = is_restored ? -1 : core_.context().DateMs()}));
  }
  return IsMirrorGeneration(proposed_.generation);
}

Status MirrorFence::Propose(const MirrorCommand& command, Callback<Result<Proposed>> done) {
  if (!done) done = [](const Result<Proposed>&) {};
  TRY(core_.replica().TryAppend(raft::EntryType::kCommand, EncodeCommand(command), 0,
                                std::move(done)));
  proposed_ = command;
  return {};
}

void MirrorFence::OnLeaderReady() {
  proposed_ = core_.state().mirror().last;
  OnConfigChanged();
}

void MirrorFence::OnConfigChanged() {
  if (!core_.replica().IsReadyLeader() || core_.is_restoring() || IsMirror().ok()) return;
  retry_timer_.Start(kProposeFenceAgainUs, [this] { OnConfigChanged(); });
}

}  // namespace jangada::server
