#include "server/replication/campaigner.h"

#include <algorithm>
#include <utility>

#include "server/replication/election_queue.h"

namespace jangada::server {
namespace {

constexpr int kCampaignTries = 20;
constexpr int64_t kCampaignEveryUs = 50'000;
/// For each group in line: several times what it takes on a busy node.
constexpr int64_t kPlaceInLineUs = 3'000;
/// The preferred leader may be dead.
constexpr int64_t kLongestWaitUs = 3'000'000;

}  // namespace

bool Campaigner::AskToCampaign() {
  return core_.context().elections == nullptr || core_.context().elections->Admit(core_.group());
}

bool Campaigner::WaitsToCampaign() const {
  return core_.context().elections != nullptr && core_->IsElectionDue() &&
         core_.context().elections->IsWaiting(core_.group());
}

/// Where thousands of groups are made at once, the preferred leader stands in a line about as long
/// as this shard's. A rival that timed out meanwhile would split the votes.
void Campaigner::WaitForPreferredLeader() {
  if (core_.context().elections == nullptr) return;
  const int64_t wait_us = std::min(
      static_cast<int64_t>(core_.context().elections->waiting()) * kPlaceInLineUs, kLongestWaitUs);
  core_->PostponeElection(core_.TicksOf(wait_us));
}

void Campaigner::OnTurnToCampaign() {
  if (!core_.running()) return;
  Try(std::exchange(tries_in_line_, 0));
  driver_.LookAround();
}

void Campaigner::CampaignUntilLed() { Try(kCampaignTries); }

void Campaigner::Cancel() { core_.executor().Cancel(std::exchange(timer_, 0)); }

void Campaigner::Try(int tries) {
  if (!core_.running() || core_->leader().has_value() || tries == 0) return;
  if (!AskToCampaign()) {
    tries_in_line_ = tries;
    return;
  }
  Campaign();
  timer_ = core_.executor().After(kCampaignEveryUs, core_.InSession([this, tries] {
    timer_ = 0;
    Try(tries - 1);
  }));
}

void Campaigner::Campaign() {
  if (!core_.running()) return;
  driver_.Touch();
  core_->Campaign();
  driver_.ScheduleTurn();
}

}  // namespace jangada::server
