#include "server/monitoring/group_families.h"

namespace jangada::server {

void AddGroupFamilies(const ReplicaTotals& replicas, std::vector<Family>& out) {
  using enum MetricType;
  Family& groups = out.emplace_back(
      "jangada_groups_active", kGauge,
      "Consumer groups with members that this node coordinates, by protocol: classic or consumer.");
  groups.Add({{"type", "classic"}}, static_cast<double>(replicas.classic_groups));
  groups.Add({{"type", "consumer"}}, static_cast<double>(replicas.consumer_groups));
  const auto add = [&out](MetricType type, const char* name, const char* help, auto value) {
    out.emplace_back(name, type, help).Add(static_cast<double>(value));
  };
  add(kGauge, "jangada_groups_members", "Members of those groups.", replicas.group_members);
  add(kCounter, "jangada_groups_rebalances_total", "Rebalances that coordinators here began.",
      replicas.counters.group_rebalances);
  add(kCounter, "jangada_groups_members_expired_total",
      "Members that they removed for a session or rebalance timeout.",
      replicas.counters.group_members_expired);
}

}  // namespace jangada::server
