#include "client/cli/output/partition_report.h"

#include <algorithm>
#include <cstdlib>

#include "client/cli/context.h"
#include "client/cli/output/sentences.h"
#include "client/cli/parser/values.h"

namespace jangada::client {
namespace {

Standing StandingOf(const PartitionStateView& partition) {
  if (!partition.from_leader) return Standing::kNoLeader;
  if (partition.health == PartitionHealth::kReadOnly) return Standing::kReadOnly;
  // While replicas are changed one that comes is not whole: enough others may be.
  const auto whole = std::count_if(
      partition.replicas.begin(), partition.replicas.end(),
      [](const ReplicaStateView& replica) { return replica.voter && replica.caught_up; });
  const bool enough = static_cast<size_t>(whole) >= partition.desired_replicas.size();
  if (partition.reassigning && enough) return Standing::kMoving;
  const bool is_short = partition.health == PartitionHealth::kShortOfReplicas;
  return is_short || partition.reassigning ? Standing::kShortOfReplicas : Standing::kServing;
}

/// The node's sentence, without what the standing says already.
std::string WhyOf(const PartitionStateView& partition, Standing standing) {
  std::string why = partition.why;
  for (const std::string known : {"Short of replicas: ", "No leader: "}) {
    if (why.starts_with(known)) why.erase(0, known.size());
  }
  why = Sentence(why);
  if (standing != Standing::kMoving) return why;
  const std::string change = "replicas change from " + JoinNumbers(VotersOf(partition)) + " to " +
                             JoinNumbers(partition.desired_replicas);
  return why.empty() ? change : change + ": " + why;
}

bool CountsAsMissing(Standing standing, bool all_caught_up) {
  switch (standing) {
    case Standing::kServing: return false;
    case Standing::kMoving:
    case Standing::kShortOfReplicas: return all_caught_up;
    case Standing::kReadOnly:
    case Standing::kNoLeader: return true;
  }
  return true;
}

/// "30 days", in the largest unit of which there are two.
std::string About(int64_t ms) {
  constexpr int64_t kMinuteMs = 60'000;
  const auto rounded = [ms](int64_t unit) { return (ms + unit / 2) / unit; };
  if (const int64_t days = rounded(24 * 60 * kMinuteMs); days > 1) return Counted(days, "day");
  if (const int64_t hours = rounded(60 * kMinuteMs); hours > 1) return Counted(hours, "hour");
  return Counted(rounded(kMinuteMs), "minute");
}

template <class Holds>
std::vector<int32_t> NodesWhere(const PartitionStateView& partition, Holds holds) {
  std::vector<int32_t> nodes;
  for (const ReplicaStateView& replica : partition.replicas) {
    if (holds(replica)) nodes.push_back(replica.node);
  }
  return nodes;
}

}  // namespace

const char* NameOf(Standing standing) {
  switch (standing) {
    case Standing::kServing: return "serving";
    case Standing::kMoving: return "moving";
    case Standing::kShortOfReplicas: return "short";
    case Standing::kReadOnly: return "read-only";
    case Standing::kNoLeader: return "no-leader";
  }
  return "";
}

std::vector<PartitionReport> Examine(const std::vector<PartitionStateView>& partitions) {
  std::vector<PartitionReport> reports;
  for (const PartitionStateView& partition : partitions) {
    const Standing standing = StandingOf(partition);
    reports.push_back({&partition, standing, WhyOf(partition, standing)});
  }
  return reports;
}

std::vector<std::string> WhatIsMissing(const ClusterView& cluster,
                                       const std::vector<PartitionStateView>& partitions,
                                       bool all_caught_up) {
  std::vector<std::string> missing;
  if (cluster.controller == 0) missing.push_back("the controller has no leader");
  for (const NodeView& node : cluster.nodes) {
    const std::string name = "node " + std::to_string(node.id);
    // A new node is live as soon as it has connected, but takes replicas only once it has
    // registered.
    if (node.grpc_address.empty()) {
      missing.push_back(name + " has not started yet");
    } else if (!node.live) {
      missing.push_back(name + " is down");
    }
    if (node.live && node.draining) missing.push_back(name + " is drained or being stopped");
    if (node.live && node.replacing && all_caught_up) {
      missing.push_back(name + " is still taking over the replicas of a removed node");
    }
  }
  for (const PartitionReport& report : Examine(partitions)) {
    if (!CountsAsMissing(report.standing, all_caught_up)) continue;
    missing.push_back(Shown(report.state->where) + " is " + NameOf(report.standing) +
                      (report.why.empty() ? "" : " (" + report.why + ")"));
  }
  return missing;
}

std::string NoteOf(const NodeView& node) {
  std::vector<std::string> notes;
  if (node.draining) notes.push_back("drained or being stopped");
  if (node.disk_full) notes.push_back("disk full: accepts no records");
  if (node.disk_stalled_ms > 0) {
    notes.push_back("disk has hung for " + DurationText(node.disk_stalled_ms / 1000 * 1000));
  }
  if (std::abs(node.clock_ahead_ms) > kClockIsOffMs) {
    notes.push_back("clock is " + About(std::abs(node.clock_ahead_ms)) +
                    (node.clock_ahead_ms > 0 ? " ahead" : " behind") + ": set it");
  }
  if (node.refilling_replicas > 0) {
    notes.push_back("repairing " + Counted(node.refilling_replicas, "damaged replica"));
  }
  return Joined(notes, ", ");
}

std::vector<int32_t> VotersOf(const PartitionStateView& partition) {
  return NodesWhere(partition, [](const ReplicaStateView& replica) { return replica.voter; });
}

std::vector<int32_t> CaughtUpIn(const PartitionStateView& partition) {
  return NodesWhere(partition, [](const ReplicaStateView& replica) { return replica.caught_up; });
}

}  // namespace jangada::client
