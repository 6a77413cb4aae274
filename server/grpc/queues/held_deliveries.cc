#include "server/grpc/queues/held_deliveries.h"

namespace jangada::server::grpc_api {

HeldDeliveries::Held* HeldDeliveries::Find(const RecordId& id) {
  const auto found = held_.find(id);
  return found == held_.end() ? nullptr : &found->second;
}

std::vector<RecordId> HeldDeliveries::OlderThan(TimePoint Held::* time, TimePoint limit) const {
  std::vector<RecordId> ids;
  for (const auto& [id, held] : held_) {
    if (held.*time <= limit) ids.push_back(id);
  }
  return ids;
}

}  // namespace jangada::server::grpc_api
