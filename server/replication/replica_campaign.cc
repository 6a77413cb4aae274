// When a replica campaigns: at its election timeout, or at once as the preferred leader of a new
// group; in both cases only when its shard's ElectionQueue admits it.
#include "server/replication/election_queue.h"
#include "server/replication/replica.h"

namespace jangada::server {
namespace {

constexpr int64_t kCampaignEveryUs = 50'000;  // see kCampaignTries

}  // namespace

bool Replica::AskToCampaign() {
  return context_.elections == nullptr || context_.elections->Admit(options_.group);
}

bool Replica::WaitsToCampaign() const {
  return context_.elections != nullptr && raft_->IsElectionDue() &&
         context_.elections->IsWaiting(options_.group);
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
