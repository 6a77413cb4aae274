#include "server/monitoring/group_families.h"

namespace jangada::server {

void AddGroupLagFamilies(const GrpcStats& stats, bool names_groups, std::vector<Family>& out) {
  const auto add_sum = [&](const char* name, const char* help, double value) {
    Family& family = out.emplace_back(name, MetricType::kGauge, help);
    if (stats.knows_groups) family.Add(value);  // else 0 would say that all is well
  };
  const auto add_each = [&](const char* name, const char* help, int64_t GroupLagStats::* field,
                            double divisor) {
    Family& family = out.emplace_back(name, MetricType::kGauge, help);
    for (const GroupLagStats& group : stats.groups) {
      if (group.complete && names_groups)
        family.Add({{"group", group.group}}, static_cast<double>(group.*field) / divisor);
    }
  };
  GroupLagSum all = stats.unnamed_groups;
  for (const GroupLagStats& group : stats.groups) all.Add(group);
  add_sum(
      "jangada_groups",
      "Consumer groups with committed offsets that this node coordinates and measures: all with "
      "members, and others up to 1,000 in all.",
      static_cast<double>(all.groups));
  add_sum("jangada_groups_lag_records",
          "Records that the measured groups have not read, all together; partitions without "
          "a leader do not count.",
          static_cast<double>(all.records));
  add_sum("jangada_groups_lag_seconds",
          "Age of the oldest record that one of those groups has not read.",
          static_cast<double>(all.ms) / 1000);
  add_each("jangada_group_lag_records",
           "Records that the group has not read. Absent while that is not known, and in place of "
           "0 while the group reads a partition that has records but no commit.",
           &GroupLagStats::records, 1);
  add_each("jangada_group_lag_seconds", "Age of the oldest record that the group has not read.",
           &GroupLagStats::ms, 1000);
  add_sum("jangada_groups_missed_records",
          "Records that were deleted before the measured groups read them; they count until "
          "the group commits beyond them.",
          static_cast<double>(all.missed_records));
  add_each("jangada_group_missed_records",
           "Records deleted before the group read them, until it commits beyond them.",
           &GroupLagStats::missed_records, 1);
}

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
