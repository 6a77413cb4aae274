#include "server/partition/producer_expiry.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/log.h"

namespace jangada::server {
namespace {

constexpr size_t kExpireAtOnce = 1000;  // producers in one entry

}  // namespace

ProducerExpiry::~ProducerExpiry() { core_.executor().Cancel(timer_); }

void ProducerExpiry::ChargeBudget() {
  // In the trash no producer writes, so none needs room for more batches.
  const Producers& producers = state_.producers();
  charge_.Set(core_.in_trash() ? producers.present_bytes() : producers.bytes());
}

void ProducerExpiry::OnLeadershipLost() {
  core_.executor().Cancel(std::exchange(timer_, 0));
  idle_producers_.Clear();
}

void ProducerExpiry::ArmTimer() {
  core_.executor().Cancel(timer_);
  timer_ = core_.executor().After(core_.options().producer_expiry_check_us, [this] {
    timer_ = 0;
    CheckProducers();
    ArmTimer();
  });
}

void ProducerExpiry::CheckProducers() {
  if (!replica_.IsReadyLeader() || state_.producers().size() == 0) return;
  const int64_t expiration_us =
      std::min(core_.config().producer_id_expiration_ms, INT64_MAX / 1000) * 1000;
  std::vector<IdleProducers::Rule> rules = {{expiration_us, state_.producers().kept_if_idle()}};
  if (const int pressure = budget_ ? budget_->PressureOfGroup(replica_) : 0; pressure > 0) {
    // Half of the reserve stays free for new producers.
    rules.push_back({ProducerBudget::IdleUsAt(pressure), ProducerBudget::kReservedProducers / 2});
    // The trash yields first, and needs no reserve.
    if (core_.in_trash()) rules.push_back({ProducerBudget::kLeastIdleUs, 0});
  }
  ExpireProducersCommand command{
      idle_producers_.Check(state_.producers(), core_.executor().NowUs(), rules)};
  if (command.idle.empty()) return;
  if (command.idle.size() > kExpireAtOnce) command.idle.resize(kExpireAtOnce);
  log::Info("producers expire group={} count={}", core_.group().value(), command.idle.size());
  replica_.Append(raft::EntryType::kCommand, EncodeCommand(command), 0,
                  [](const Result<Proposed>&) {});  // what fails is found again at the next look
}

}  // namespace jangada::server
