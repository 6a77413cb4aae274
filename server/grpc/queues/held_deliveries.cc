#include "server/grpc/queues/held_deliveries.h"

namespace jangada::server::grpc_api {

HeldDeliveries::Held* HeldDeliveries::Find(const RecordId& id) {
  const auto found = held_.find(id);
  return found == held_.end() ? nullptr : &found->second;
}

const HeldDeliveries::Lost* HeldDeliveries::FindLost(const RecordId& id) const {
  const auto found = lost_.find(id);
  return found == lost_.end() ? nullptr : &found->second;
}

void HeldDeliveries::Put(const RecordId& id, const Held& held) {
  if (!lost_.empty()) Erase(id);
  held_[id] = held;
}

void HeldDeliveries::Lose(const RecordId& id, Lost lost) {
  Erase(id);
  if (lost_.size() >= kMaxLost && !lost.is_overdue) return;  // the room bounds the overdue ones
  lost_.emplace(id, lost);
  if (lost.is_overdue) ++overdue_;
}

void HeldDeliveries::Erase(const RecordId& id) {
  held_.erase(id);
  const auto lost = lost_.extract(id);
  if (!lost.empty() && lost.mapped().is_overdue) --overdue_;
}

std::vector<RecordId> HeldDeliveries::OnTopicReplaced(const std::string& topic) {
  for (auto& [id, lost] : lost_) {
    if (id.where.topic == topic) lost.is_replaced = true;
  }
  std::vector<RecordId> ids;
  for (const auto& [id, held] : held_) {
    if (id.where.topic == topic) ids.push_back(id);
  }
  return ids;
}

std::vector<RecordId> HeldDeliveries::OlderThan(TimePoint Held::* time, TimePoint limit) const {
  std::vector<RecordId> ids;
  for (const auto& [id, held] : held_) {
    if (held.*time <= limit) ids.push_back(id);
  }
  return ids;
}

}  // namespace jangada::server::grpc_api
