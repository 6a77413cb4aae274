#include "server/grpc/queues/held_deliveries.h"

#include <algorithm>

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

bool HeldDeliveries::HasNewerThan(TimePoint limit, bool is_suspect) const {
  return std::ranges::any_of(held_, [&](const auto& entry) {
    return entry.second.is_suspect == is_suspect && entry.second.since > limit;
  });
}

}  // namespace jangada::server::grpc_api
