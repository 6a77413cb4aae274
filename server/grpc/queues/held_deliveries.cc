#include "server/grpc/queues/held_deliveries.h"

namespace jangada::server::grpc_api {

HeldDeliveries::Held* HeldDeliveries::Find(const RecordPlace& place) {
  const auto found = held_.find(place);
  return found == held_.end() ? nullptr : &found->second;
}

std::vector<RecordPlace> HeldDeliveries::OlderThan(TimePoint Held::* moment,
                                                   TimePoint limit) const {
  std::vector<RecordPlace> places;
  for (const auto& [place, held] : held_) {
    if (held.*moment <= limit) places.push_back(place);
  }
  return places;
}

}  // namespace jangada::server::grpc_api
