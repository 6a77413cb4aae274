#include "server/partition/producer_expiry.h"

#include <algorithm>
#include <utility>

#include "base/log.h"

namespace jangada::server {
namespace {

constexpr size_t kExpireAtOnce = 1000;  // producers in one entry

}  // namespace

ProducerExpiry::~ProducerExpiry() { core_.executor().Cancel(timer_); }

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
  if (!replica_.IsReadyLeader() || state_.producers().all().empty()) return;
  const int64_t expiration_us =
      std::min(core_.config().producer_id_expiration_ms, INT64_MAX / 1000) * 1000;
  ExpireProducersCommand command{
      idle_producers_.Check(state_.producers(), core_.executor().NowUs(), expiration_us)};
  if (command.idle.empty()) return;
  if (command.idle.size() > kExpireAtOnce) command.idle.resize(kExpireAtOnce);
  log::Info("producers expire group={} count={}", core_.group().value(), command.idle.size());
  replica_.Append(raft::EntryType::kCommand, EncodeCommand(command), 0,
                  [](const Result<Proposed>&) {});  // what fails is found again at the next look
}

}  // namespace jangada::server
