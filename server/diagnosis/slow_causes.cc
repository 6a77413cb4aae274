// The words for nodes and links that work, but are slow (slowness.h).
#include <algorithm>
#include <string>
#include <vector>

#include "server/diagnosis/cause_list.h"

namespace jangada::diagnosis {
namespace {

using Unit = std::string (*)(int64_t);

std::string Millis(int64_t us) { return us < 1000 ? "under 1 ms" : Counted(us / 1000, "ms"); }
std::string Permille(int64_t permille) { return Counted((permille + 5) / 10, "%"); }
std::string Percent(int64_t percent) { return Counted(percent, "%"); }
std::string Times(int64_t count) { return Counted(count, "times"); }

/// The texts of one kind. "{value}" in `impact` stands for the measure, and "{where}" in `what` for
/// the links.
struct Wording {
  const char* kind;
  const char* what;
  const char* impact;
  const char* next;
  Unit unit;
};

std::string Replaced(std::string text, const std::string& mark, const std::string& by) {
  const size_t at = text.find(mark);
  return at == std::string::npos ? text : text.replace(at, mark.size(), by);
}

/// With the figures of the worst.
template <class Key>
Finding SlowFinding(const Wording& words, const std::map<Key, Deviation>& slow) {
  Finding finding{.kind = words.kind, .severity = v1::Cause::NOTICE, .what = words.what};
  const Deviation* worst = &slow.begin()->second;
  for (const auto& [key, one] : slow) {
    finding.severity = std::max(finding.severity, one.severity);
    finding.for_ms = std::max(finding.for_ms, one.for_ms);
    if (one.recent > worst->recent) worst = &one;
  }
  std::vector<std::string> others;
  if (worst->usual) others.push_back("usually " + words.unit(*worst->usual));
  if (worst->of_peers) others.push_back("elsewhere " + words.unit(*worst->of_peers));
  finding.impact = Replaced(words.impact, "{value}", words.unit(worst->recent));
  if (!others.empty()) finding.impact += " (" + Listed(std::move(others)) + ")";
  finding.next = words.next;
  return finding;
}

void AddSlowNodes(const Wording& words, const Slowness::OfNodes& slow, CauseList& causes) {
  if (slow.empty()) return;
  Finding finding = SlowFinding(words, slow);
  for (const auto& [id, deviation] : slow) finding.nodes.insert(id);
  causes.Add(finding);
}

/// Several links that meet at one node are that node's.
void AddSlowLinks(const Wording& words, const Slowness::OfLinks& slow, CauseList& causes) {
  if (slow.empty()) return;
  Finding finding = SlowFinding(words, slow);
  std::map<int32_t, size_t> links_at;
  std::vector<std::string> pairs;
  for (const auto& [ends, deviation] : slow) {
    ++links_at[ends.first];
    ++links_at[ends.second];
    pairs.push_back(std::to_string(ends.first) + "-" + std::to_string(ends.second));
  }
  for (const auto& [id, links] : links_at) {
    if (links == slow.size()) finding.nodes.insert(id);
  }
  std::string where = (slow.size() == 1 ? "between " : "of ") + Named(finding.nodes);
  if (finding.nodes.empty()) {
    for (const auto& [id, links] : links_at) finding.nodes.insert(id);
    where = "between nodes " + Listed(std::move(pairs));
  }
  finding.what = Replaced(finding.what, "{where}", where);
  causes.Add(finding);
}

constexpr Wording kStarved = {
    "node_starved", "{nodes} {has|have} lacked processor time",
    "acknowledgements are late and leaders may change, since {its|their} threads wait for {value} "
    "of the time",
    "look for a processor limit, other processes, swapping or a busy host", Permille};
constexpr Wording kOverloaded = {"node_overloaded",
                                 "{nodes} {has|have} had more work than the other nodes",
                                 "a shard is busy, and its timers are late for {value} of the time",
                                 "give busy topics more partitions; jangada cluster balance "
                                 "--dry-run shows whether the nodes' shares differ",
                                 Permille};
constexpr Wording kPausing = {
    "node_pausing", "{nodes} {keeps|keep} pausing",
    "{it|one} paused {value} in the last minute, and clients waited",
    "look for swapping, a processor limit, snapshots of the machine or a busy host", Times};
constexpr Wording kSlowDisk = {
    "disk_slow", "the {disk|disks} of {nodes} {has|have} been slow", "a sync takes {value}",
    "look for other load on {it|them} or a limit of the volume, and read the kernel's log", Millis};
constexpr Wording kStallingDisk = {
    "disk_stalling", "the {disk|disks} of {nodes} {keeps|keep} stalling",
    "a sync took over half a second {value} in the last minute",
    "look for bursts of other load, snapshots or a limit of the volume, and read the kernel's log",
    Times};
constexpr Wording kSlowReads = {"disk_reads_slow",
                                "the {disk|disks} of {nodes} {has|have} been slow to read",
                                "a read of old records takes {value}",
                                "look for errors in the kernel's log, a limit of the volume, or "
                                "too many readers of old records",
                                Millis};
constexpr Wording kResending = {
    "packets_lost", "the network of {nodes} has lost packets",
    "{value} of the TCP segments that {its machine sends|their machines send} are sent again",
    "look for errors and drops at the interface (ip -s link), and for a full link; if only one "
    "node's link is bad and it still leads, drain that node",
    Permille};
constexpr Wording kLosingLarge = {"large_packets_lost",
                                  "the network {where} has lost large packets",
                                  "heartbeats pass, but records do not",
                                  "give all interfaces and tunnels on the way the same MTU, and "
                                  "let ICMP pass; ping -M do -s SIZE "
                                  "finds it",
                                  Percent};
constexpr Wording kDelayed = {
    "link_slow", "the network {where} has been slow", "a round trip takes {value}",
    "check the route, the load and the losses of the link; if ping is "
    "quick, check the nodes' processors; if only one node's link is bad, drain that node",
    Millis};
constexpr Wording kNarrow = {"link_narrow", "the network {where} has been slow for large messages",
                             "10 KiB there and back take {value}",
                             "look for a limit of the bandwidth, other traffic or lost packets",
                             Millis};
constexpr Wording kErratic = {
    "link_erratic", "the network {where} is erratic", "{value} of the round trips are late",
    "look for lost packets (ip -s link), and for bursts of other "
    "traffic; if only one node's link is bad and it still leads, drain that node",
    Percent};

/// A notice, since it is the remedy and outlasts the fault. The fault has its own line.
void AddAvoidedLeaders(const Assessment& all, CauseList& causes) {
  Finding avoided{
      .kind = "leadership_avoided",
      .severity = v1::Cause::NOTICE,
      .what = "{nodes} {has|have} avoided leading",
      .impact = "{its|their} round trips to the other nodes kept stalling, so those lead instead",
      .next =
          "look for lost packets (ip -s link), a full link or pauses of the machine; leadership "
          "returns within five minutes of the repair"};
  for (const auto& [id, node] : all.nodes) {
    if (node.state == NodeState::kDown || !node.condition->has_bad_link_for_ms()) continue;
    avoided.nodes.insert(id);
    avoided.for_ms = std::max(avoided.for_ms, node.condition->bad_link_for_ms());
  }
  if (!avoided.nodes.empty()) causes.Add(avoided);
}

}  // namespace

void FindSlowCauses(const Assessment& all, CauseList& causes) {
  AddSlowNodes(kStarved, all.slow.starved, causes);
  AddSlowLinks(kLosingLarge, all.slow.losing_large, causes);
  AddSlowLinks(kDelayed, all.slow.delayed, causes);
  AddSlowLinks(kErratic, all.slow.erratic, causes);
  AddSlowLinks(kNarrow, all.slow.narrow, causes);
  AddSlowNodes(kSlowDisk, all.slow.slow_disks, causes);
  AddSlowNodes(kStallingDisk, all.slow.stalling_disks, causes);
  AddSlowNodes(kSlowReads, all.slow.slow_reads, causes);
  AddSlowNodes(kOverloaded, all.slow.overloaded, causes);
  AddSlowNodes(kPausing, all.slow.pausing, causes);
  AddAvoidedLeaders(all, causes);
  // Packets to a node that is away are sent again too.
  if (all.CountTakingPart() == all.nodes.size() && all.broken_links.empty()) {
    AddSlowNodes(kResending, all.slow.resending, causes);
  }
}

}  // namespace jangada::diagnosis
