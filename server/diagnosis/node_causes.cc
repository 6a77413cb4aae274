// The causes that lie in machines: processes, the network between them, disks and clocks. Nodes
// with the same trouble share a line.
#include <algorithm>
#include <cstdlib>
#include <map>

#include "server/diagnosis/cause_list.h"
#include "server/diagnosis/trends.h"

namespace jangada::diagnosis {
namespace {

/// For this long a repair that has ended is still worth a line.
constexpr int64_t kRepairRememberedMs = 3'600'000;
/// The days of the alert rules.
constexpr int64_t kCertificateNoticeMs = int64_t{30} * 86'400'000;
constexpr int64_t kCertificateWarningMs = int64_t{7} * 86'400'000;

/// Fills in what follows from the replicas on `finding.nodes` being out of use.
void AddImpact(const Assessment& all, Finding& finding) {
  int32_t stopped = 0, at_risk = 0, fewer = 0;
  for (const PartitionFacts& facts : all.partitions) {
    const auto is_named = [&finding](int32_t node) { return finding.nodes.contains(node); };
    if (std::ranges::none_of(facts.partitions->replicas(), is_named)) continue;
    if (!facts.led && !facts.has_majority) {
      stopped += facts.partitions->count();
    } else if (facts.short_of_replicas) {
      (facts.at_risk ? at_risk : fewer) += facts.partitions->count();
    }
  }
  std::vector<std::string> parts;
  if (!all.HasMajority() && (all.view.controller() == 0 || stopped > 0)) {
    parts.emplace_back("the cluster has no majority");
  }
  if (stopped > 0) parts.push_back(Counted(stopped, "{partition is|partitions are} unavailable"));
  if (!parts.empty()) finding.severity = v1::Cause::CRITICAL;
  if (at_risk > 0) {
    parts.push_back(Counted(
        at_risk, "{partition becomes|partitions become} unavailable if one more node fails"));
  }
  if (fewer > 0) parts.push_back(Counted(fewer, "{partition is|partitions are} short of replicas"));
  finding.impact = WithControllerRisk(Listed(std::move(parts)), finding.nodes, all);
  finding.partitions = stopped + at_risk + fewer;
}

/// Of the nodes in `state`, since the last of them was heard.
Finding Absence(const Assessment& all, NodeState state, const char* kind, const char* what) {
  Finding finding{.kind = kind, .nodes = all.NodesIn(state), .what = what};
  for (const int32_t id : finding.nodes) {
    const NodeFacts& node = all.nodes.at(id);
    const bool just_ended = state == NodeState::kDown && node.heard;
    const int64_t for_ms = std::max(node.unheard_for_ms, just_ended ? 0 : kUnknownAge);
    if (for_ms == kUnknownAge || (finding.for_ms >= 0 && finding.for_ms < for_ms)) continue;
    finding.for_ms = for_ms;
    finding.preposition = node.never_heard ? "since at least" : "since";
  }
  AddImpact(all, finding);
  return finding;
}

/// A removal is refused where it would leave a partition without a majority.
std::string LastResort(const Finding& finding) {
  return finding.severity == v1::Cause::CRITICAL
             ? ", or only if {its disk is|their disks are} lost for good: jangada recover"
             : ", or if {it is|one is} gone for good: jangada node remove {id}";
}

/// A node whose certificate is refused cannot be asked for its report.
std::string AndCertificate(const Assessment& all) {
  return all.view.has_certificate_left_ms() ? ", and {its certificate|their certificates}" : "";
}

/// Adds the finding if it is about any node.
void Report(const Finding& finding, CauseList& causes) {
  if (!finding.nodes.empty()) causes.Add(finding);
}

void Include(int32_t node, int64_t for_ms, Finding& finding) {
  finding.nodes.insert(node);
  finding.for_ms = std::max(finding.for_ms, for_ms);
}

bool Runs(const NodeFacts& node) {
  return node.state == NodeState::kUp || node.state == NodeState::kStarting ||
         node.state == NodeState::kHung;
}

void FindAbsent(const Assessment& all, CauseList& causes) {
  Finding lost = Absence(all, NodeState::kDataLost, "data_lost",
                         "{nodes} came back without {its|their} data and {has|have} been out");
  if (lost.for_ms == kUnknownAge) lost.what = "{nodes} came back without {its|their} data";
  lost.next = "mount {its|their} old {disk|disks}" +
              (lost.severity == v1::Cause::CRITICAL
                   ? LastResort(lost)
                   : ", or start {it|each} empty after: jangada node remove {id} && "
                     "jangada node add {id}");
  Report(lost, causes);

  Finding down = Absence(all, NodeState::kDown, "node_down", "{nodes} {has|have} been down");
  if (down.for_ms == kUnknownAge) down.what = "{nodes} {is|are} down";
  down.next = "read the end of {its log|their logs} and start {it|them}" + LastResort(down);
  Report(down, causes);

  Finding silent =
      Absence(all, NodeState::kSilent, "node_silent", "{nodes} {has|have} not answered");
  silent.next =
      "check {its machine, process|their machines, processes} and network" + AndCertificate(all);
  if (!all.HasMajority()) {
    silent.next += " (" + Named({all.view.node_id()}) + ", which says so, may be cut off itself)";
  }
  silent.next += LastResort(silent);
  Report(silent, causes);

  Finding other_tls =
      Absence(all, NodeState::kOtherTls, "tls_mismatch", "{nodes} {has|have} been shut out");
  if (!other_tls.nodes.empty()) {
    const std::string& fault = all.nodes.at(*other_tls.nodes.begin()).probe->tls_fault;
    other_tls.impact = fault + (other_tls.impact.empty() ? "" : ", and " + other_tls.impact);
    other_tls.next =
        "give all nodes the same tls options and authorities (docs/operate/security/tls.md)";
    causes.Add(other_tls);
  }

  Finding hung{.kind = "node_hung",
               .what = "a thread of {nodes} has hung",
               .next = "/healthz names it; check for overload, else restart {nodes}"};
  for (const int32_t id : all.NodesIn(NodeState::kHung)) {
    Include(id, all.nodes.at(id).report->thread_hung_for_ms(), hung);
  }
  AddImpact(all, hung);
  Report(hung, causes);
}

/// "nodes 1-3 and 2-3"; their nodes and the greatest age go into `finding`.
std::string Include(const Links& links, Finding& finding) {
  std::vector<std::string> pairs;
  for (const auto& [ends, for_ms] : links) {
    Include(ends.first, for_ms, finding);
    Include(ends.second, for_ms, finding);
    pairs.push_back(std::to_string(ends.first) + "-" + std::to_string(ends.second));
  }
  return links.size() == 1 ? Named(finding.nodes) : "nodes " + Listed(std::move(pairs));
}

void FindCuts(const Assessment& all, CauseList& causes) {
  Finding cut = Absence(all, NodeState::kCutOff, "node_cut_off",
                        "{nodes} {runs but has|run but have} been cut off from the others");
  cut.next = "check the network and the firewall at {its peer port|their peer ports}" +
             AndCertificate(all);
  if (all.NodesIn(NodeState::kUp).empty()) {
    cut.kind = "network_split";
    cut.what = "{nodes} {runs but has|run but have} not reached each other";
    cut.next += ", and after a change of addresses cluster.seed_nodes";
  }
  Links others;
  for (const auto& [ends, for_ms] : all.broken_links) {
    if (!cut.nodes.contains(ends.first) && !cut.nodes.contains(ends.second)) {
      others[ends] = for_ms;
    } else if (cut.for_ms == kUnknownAge) {
      cut.for_ms = for_ms;  // it is heard, but does not hear
    }
  }
  Report(cut, causes);

  Finding broken{.kind = "link_broken",
                 .impact = "they cannot replicate to each other",
                 .next = "check the network and the firewall between their peer ports"};
  broken.what = "the network between " + Include(others, broken) + " has been broken";
  Report(broken, causes);
}

bool IsGrpcExternal(const v1::NodeReport& report) {
  return std::ranges::any_of(report.listeners(), [](const v1::NodeReport::Listener& listener) {
    return listener.protocol() == v1::NodeReport::Listener::GRPC && listener.external();
  });
}

void FindBadConnections(const Assessment& all, CauseList& causes) {
  // Restarts make new connections, too.
  const auto is_steady = [&all](int32_t id) {
    const auto found = all.nodes.find(id);
    return found != all.nodes.end() && Runs(found->second) && found->second.report != nullptr &&
           found->second.report->uptime_ms() > kReconnectWindowMs;
  };
  Links unstable;
  Finding closed{
      .kind = "client_port_unreachable",
      .impact = "clients may not reach the partitions that {it leads|they lead}",
      .next = "check grpc.advertised, the firewall and {its|their} load" + AndCertificate(all)};
  std::vector<std::string> addresses;
  for (const auto& [id, node] : all.nodes) {
    if (all.slow.Explains(id)) continue;
    const bool failed =
        node.client_reach == v1::REACH_SILENT || node.client_reach == v1::REACH_REFUSED;
    const bool is_excused = node.probe != nullptr &&
                            node.probe->caller_reach == v1::REACH_UNSPECIFIED &&
                            IsGrpcExternal(all.view);
    if (failed && !is_excused && node.state == NodeState::kUp &&
        !node.condition->has_stopping_for_ms()) {
      closed.nodes.insert(id);
      addresses.push_back(node.member->grpc_address());
    }
    if (!is_steady(id)) continue;
    for (const Member& member : node.report->members()) {
      const int32_t other = member.node_id();
      if (!member.has_reconnecting_for_ms() || !is_steady(other)) continue;
      if (!all.slow.Explains(other))
        unstable[std::minmax(id, other)] = member.reconnecting_for_ms();
    }
  }
  closed.what = "{nodes} {is|are} in the cluster but {does|do} not answer at " + Listed(addresses);
  Report(closed, causes);

  Finding breaking{.kind = "connections_unstable",
                   .impact = "acknowledgements are late and leaders may change",
                   .next = "look for a firewall, proxy or link that resets them, or a wrong MTU"};
  breaking.what = "the connections between " + Include(unstable, breaking) + " have kept breaking";
  Report(breaking, causes);
}

std::string FreeSpace(const Assessment& all, const Nodes& nodes) {
  std::vector<std::string> sizes;
  for (const int32_t id : nodes) {
    sizes.push_back(Counted(all.nodes.at(id).condition->disk_free_bytes() >> 20, "MiB"));
  }
  return Listed(std::move(sizes)) + " free";
}

void FindFullDisks(const Assessment& all, CauseList& causes) {
  const std::string next =
      "free or add space, or keep less: jangada topic sizes, then jangada topic alter TOPIC --set "
      "retention.ms=MS";
  Finding full{.kind = "disk_full",
               .what = "the {disk|disks} of {nodes} {has|have} been full",
               .partitions = all.Counts().read_only(),
               .next = next};
  Finding low{.kind = "disk_low",
              .what = "the {disk|disks} of {nodes} {has|have} been nearly full",
              .next = next};
  for (const auto& [id, node] : all.nodes) {
    if (!Runs(node)) continue;
    if (node.condition->has_disk_full_for_ms()) {
      Include(id, node.condition->disk_full_for_ms(), full);
    } else if (node.report != nullptr && node.report->has_disk_low_for_ms()) {
      Include(id, node.report->disk_low_for_ms(), low);
    }
  }
  full.impact = FreeSpace(all, full.nodes) + ", ";
  if (full.partitions > 0) {
    full.severity = v1::Cause::CRITICAL;
    full.impact += Counted(full.partitions, "{partition refuses|partitions refuse} records");
  } else {
    full.impact += "so {it|they} cannot lead, and no other node may stop";
  }
  low.impact = FreeSpace(all, low.nodes);
  Report(full, causes);
  Report(low, causes);
}

void FindSlowDisks(const Assessment& all, CauseList& causes) {
  Finding hung{.kind = "disk_hung",
               .what = "the {disk|disks} of {nodes} {has|have} hung",
               .next = "read the kernel's log there, and stop {nodes} if it lasts"};
  Finding slow{.kind = "disk_slow",
               .what = "the {disk|disks} of {nodes} {has|have} been slow",
               .next = "look for other load on {it|them}, and read the kernel's log"};
  int64_t sync_ms = 0;
  for (const auto& [id, node] : all.nodes) {
    if (!Runs(node)) continue;
    if (node.condition->has_disk_hung_for_ms()) {
      Include(id, node.condition->disk_hung_for_ms(), hung);
    } else if (node.report != nullptr && node.report->has_disk_slow_for_ms()) {
      Include(id, node.report->disk_slow_for_ms(), slow);
      sync_ms = std::max(sync_ms, node.report->sync_ms());
    }
  }
  AddImpact(all, hung);
  slow.impact = "a sync takes " + Counted(sync_ms, "ms") + ", which can delay acknowledgements";
  Report(hung, causes);
  Report(slow, causes);
}

void FindDamage(const Assessment& all, CauseList& causes) {
  const std::string check = "check the {disk|disks} (dmesg, SMART)";
  Finding repairing{.kind = "data_damaged", .what = "{nodes} {has|have} held damaged data"};
  Finding repaired{.kind = "data_damaged",
                   .severity = v1::Cause::NOTICE,
                   .what = "{nodes} held damaged data",
                   .preposition = "until",
                   .impact = "the other nodes have restored it, unless it was given up",
                   .next = check};
  Finding waiting{
      .kind = "data_damaged",
      .what = "{nodes} {has|have} held damaged data",
      .next = "start every node that is down, so that a sound copy can be fetched, and " + check};
  uint64_t entries = 0;
  for (const auto& [id, node] : all.nodes) {
    if (!Runs(node)) continue;
    if (node.condition->has_repairing_for_ms()) {
      Include(id, node.condition->repairing_for_ms(), repairing);
    } else if (node.report != nullptr && node.report->has_entries_damaged_for_ms()) {
      Include(id, node.report->entries_damaged_for_ms(), waiting);
      entries += node.report->waiting_entries();
    } else if (node.report != nullptr && node.report->has_repaired_ago_ms() &&
               node.report->repaired_ago_ms() < kRepairRememberedMs) {
      Include(id, node.report->repaired_ago_ms(), repaired);
    }
  }
  AddImpact(all, repairing);
  repairing.next =
      repairing.severity == v1::Cause::CRITICAL
          ? "bring back the nodes with other copies, or only if none is left: jangada recover"
          : "stop no other node while they restore it, and " + check;
  Report(repairing, causes);
  waiting.impact =
      Counted(static_cast<int64_t>(entries), "{entry waits|entries wait} for a sound copy");
  Report(waiting, causes);
  if (all.nodes.size() == 1) repaired.impact = "it was set right or given up";
  Report(repaired, causes);
}

void FindDamagedStores(const Assessment& all, CauseList& causes) {
  for (const auto& [id, node] : all.nodes) {
    if (!Runs(node) || node.report == nullptr || node.report->damaged_stores().empty()) continue;
    const auto& paths = node.report->damaged_stores();
    causes.Add(
        {.kind = "store_moved_aside",
         .nodes = {id},
         .what = "{nodes} keeps a damaged store of " +
                 Counted(node.report->damaged_store_bytes() >> 20, "MiB"),
         .impact = Listed({paths.begin(), paths.end()}) +
                   " may hold the only copy of some records, and deleted ones stay there",
         .next =
             all.nodes.size() == 1
                 ? "if records are missing, restore a backup; delete it only once `jangada node "
                   "scrub` passes"
                 : "start every node that is down: the node removes it once most replicas of "
                   "each of its partitions are verified; where one has no other, move it away"});
  }
}

void FindLateErasure(const Assessment& all, CauseList& causes) {
  for (const auto& [id, node] : all.nodes) {
    if (!Runs(node) || node.report == nullptr || !node.report->has_erasure_overdue_for_ms())
      continue;
    const std::string& error = node.report->erasure_error();
    causes.Add({.kind = "erasure_overdue",
                .nodes = {id},
                .what = "{nodes} has kept deleted records beyond storage.erase_within_hours",
                .for_ms = node.report->erasure_overdue_for_ms(),
                .impact = error.empty() ? "a pass takes too long" : error,
                .next = "correct that, then: jangada node erase {id}"});
  }
}

/// Several replicas report the same loss, each as far as it has read.
void FindLostRecords(const Assessment& all, CauseList& causes) {
  Finding lost{
      .kind = "records_lost",
      .severity = v1::Cause::CRITICAL,
      .what = "{nodes} {has|have} held damaged data of which no replica has a sound copy",
      .next =
          "put back files that are missing, and check the disks (dmesg, SMART); a node with a "
          "bucket repairs what the backup holds once it can reach it; readers and new replicas "
          "stop there until the records are repaired or given up: jangada recover"};
  std::map<std::pair<std::string, int32_t>, const v1::NodeReport::Loss*> losses;
  for (const auto& [id, node] : all.nodes) {
    if (!Runs(node) || node.report == nullptr || node.report->losses().empty()) continue;
    Include(id, node.report->entries_lost_for_ms(), lost);
    for (const v1::NodeReport::Loss& loss : node.report->losses()) {
      const v1::NodeReport::Loss*& known = losses[{loss.topic(), loss.partition()}];
      if (known == nullptr || known->records() < loss.records()) known = &loss;
    }
  }
  std::vector<std::string> parts;
  for (const auto& [where, loss] : losses) {
    if (!where.first.empty()) lost.topics.insert(where.first);
    const std::string log = where.first.empty() ? "the controller's log"
                                                : where.first + "/" + std::to_string(where.second);
    parts.push_back(loss->records() == 0
                        ? "an entry of " + log
                        : Counted(loss->records(), "{record|records}") + " of " + log +
                              " (within offsets " + std::to_string(loss->first_offset()) + " to " +
                              std::to_string(loss->last_offset()) + ")");
  }
  lost.partitions = static_cast<int32_t>(parts.size());
  lost.impact = Listed(std::move(parts)) + " cannot be read";
  Report(lost, causes);
}

/// In the largest unit of which there are two.
std::string Roughly(int64_t ms) {
  const int64_t minutes = (ms + 30'000) / 60'000;
  if (minutes < 120) return Counted(minutes, "minutes");
  const int64_t hours = (minutes + 30) / 60;
  return hours < 48 ? Counted(hours, "hours") : Counted((hours + 12) / 24, "days");
}

void FindWrongClocks(const Assessment& all, CauseList& causes) {
  for (const auto& [id, node] : all.nodes) {
    if (!Runs(node) || !node.member->has_clock_wrong_for_ms()) continue;
    const int64_t ahead_ms = node.member->clock_ahead_ms();
    causes.Add({.kind = "clock_wrong",
                .nodes = {id},
                .what = "the clock of {nodes} has been " + Roughly(std::abs(ahead_ms)) +
                        (ahead_ms > 0 ? " ahead" : " behind"),
                .for_ms = node.member->clock_wrong_for_ms(),
                .impact = "it deletes nothing by age",
                .next = "set it, and check its time service (chrony)"});
  }
}

void FindBadCertificates(const Assessment& all, CauseList& causes) {
  const std::string renew =
      "renew the file that {its log names|their logs name}, which may be the authority's: jangada "
      "cert renew DIR";
  Finding expired{.kind = "certificate_expired",
                  .severity = v1::Cause::CRITICAL,
                  .what = "the {certificate|certificates} of {nodes} {has|have} been expired",
                  .impact = "no client or node can connect",
                  .next = renew};
  Finding expiring{.kind = "certificate_expiring",
                   .impact = "then no client or node can connect",
                   .next = renew};
  Finding refused{.kind = "tls_files_refused",
                  .what = "{nodes} {has|have} refused {its|their} changed TLS files",
                  .impact = "{it|they} would not start again",
                  .next = "correct the file that {its log names|their logs name}"};
  int64_t least_ms = kCertificateNoticeMs;
  for (const auto& [id, node] : all.nodes) {
    if (node.report == nullptr || !node.report->has_certificate_left_ms()) continue;
    if (node.report->has_tls_files_refused_for_ms()) {
      Include(id, node.report->tls_files_refused_for_ms(), refused);
    }
    const int64_t left_ms = node.report->certificate_left_ms();
    if (left_ms < 0) {
      Include(id, -left_ms, expired);
    } else if (left_ms < kCertificateNoticeMs) {
      expiring.nodes.insert(id);
      least_ms = std::min(least_ms, left_ms);
    }
  }
  if (least_ms >= kCertificateWarningMs) expiring.severity = v1::Cause::NOTICE;
  expiring.what = "the {certificate|certificates} of {nodes} {expires|expire, the first} in " +
                  Roughly(least_ms);
  Report(expired, causes);
  Report(refused, causes);
  Report(expiring, causes);
}

void FindComingAndGoing(const Assessment& all, CauseList& causes) {
  Finding stopping{.kind = "node_stopping",
                   .what = "{nodes} {has|have} been drained or stopping",
                   .impact = "{it takes|they take} no leadership and no new replicas",
                   .next = "finish the restart, or to call it off: jangada node undrain {id}"};
  Finding starting{.kind = "node_starting",
                   .what = "{nodes} {has|have} been starting",
                   .next = "wait: jangada wait --caught-up"};
  Finding added{.kind = "node_not_joined",
                .what = "{nodes} {was added but has|were added but have} not joined",
                .next =
                    "start {it|them} with cluster.join: true, an empty data_dir and a seed node "
                    "that is up, or: jangada node remove {id}"};
  for (const auto& [id, node] : all.nodes) {
    if (node.state == NodeState::kUnregistered) {
      Include(id, node.member->unregistered_for_ms(), added);
    } else if (node.state == NodeState::kStarting) {
      Include(id, node.report->uptime_ms(), starting);
    } else if (Runs(node) && node.condition->has_stopping_for_ms()) {
      Include(id, node.condition->stopping_for_ms(), stopping);
    }
  }
  AddImpact(all, added);
  Report(stopping, causes);
  Report(starting, causes);
  Report(added, causes);
}

}  // namespace

void FindNodeCauses(const Assessment& all, CauseList& causes) {
  FindAbsent(all, causes);
  FindCuts(all, causes);
  FindLostRecords(all, causes);
  FindDamage(all, causes);
  FindDamagedStores(all, causes);
  FindLateErasure(all, causes);
  FindFullDisks(all, causes);
  FindSlowDisks(all, causes);
  FindSlowCauses(all, causes);
  FindBadConnections(all, causes);
  FindWrongClocks(all, causes);
  FindBadCertificates(all, causes);
  FindReportedTroubles(all, causes);
  FindBadListeners(all, causes);
  FindDifferentOptions(all, causes);
  FindComingAndGoing(all, causes);
}

}  // namespace jangada::diagnosis
