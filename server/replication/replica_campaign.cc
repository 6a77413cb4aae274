// When a replica campaigns: at its election timeout, or at once as the preferred leader of a new
// group; in both cases only when its shard's ElectionQueue admits it.
#include <algorithm>

#include "server/replication/election_queue.h"
#include "server/replication/replica.h"

namespace jangada::server {
namespace {

constexpr int64_t kCampaignEveryUs = 50'000;  // see kCampaignTries
/// For each group in line: several times what it takes on a busy node.
constexpr int64_t kPlaceInLineUs = 3'000;
/// The preferred leader may be dead.
constexpr int64_t kLongestWaitUs = 3'000'000;

}  // namespace

bool Replica::AskToCampaign() {
  return context_.elections == nullptr || context_.elections->Admit(options_.group);
}

bool Replica::WaitsToCampaign() const {
  return context_.elections != nullptr && raft_->IsElectionDue() &&
         context_.elections->IsWaiting(options_.group);
}

/// Where thousands of groups are made at once, the preferred leader stands in a line about as long
/// as this shard's. A rival that timed out meanwhile would split the votes.
void Replica::WaitForPreferredLeader() {
  if (context_.elections == nullptr) return;
  const int64_t wait_us = std::min(
      static_cast<int64_t>(context_.elections->waiting()) * kPlaceInLineUs, kLongestWaitUs);
  raft_->PostponeElection(static_cast<raft::Ticks>(wait_us / options_.tick_us));
}

void Replica::OnTurnToCampaign() {
  if (phase_ != Phase::kRunning) return;
  CampaignUntilLed(std::exchange(campaign_tries_, 0));
  LookAround();
}

void Replica::CampaignUntilLed(int tries) {
  if (phase_ != Phase::kRunning || raft_->leader().has_value() || tries == 0) return;
  if (!AskToCampaign()) {
    campaign_tries_ = tries;
    return;
  }
  Campaign();
  campaign_timer_ = context_.executor.After(kCampaignEveryUs, InSession([this, tries] {
                                              campaign_timer_ = 0;
                                              CampaignUntilLed(tries - 1);
                                            }));
}

void Replica::Campaign() {
  if (phase_ != Phase::kRunning) return;
  Touch();
  raft_->Campaign();
  ScheduleTurn();
}

}  // namespace jangada::server
