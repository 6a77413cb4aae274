// CauseList: collects what the rules find and gives all causes one form: "what since when: impact;
// next step". With the words that the rules share. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "server/diagnosis/assessment.h"

namespace jangada::diagnosis {

struct Finding {
  const char* kind = "";
  v1::Cause::Severity severity = v1::Cause::WARNING;
  Nodes nodes;
  /// "{has|have}" in the three texts follows the number of `nodes`; "{nodes}" names them, and
  /// "{id}" stands for one of them in a command.
  std::string what;
  int64_t for_ms = kUnknownAge;
  const char* preposition = "since";  // between `what` and the time
  std::string impact;
  int32_t partitions = 0;
  std::string next;
  std::set<std::string> topics = {};
};

class CauseList {
 public:
  CauseList(int64_t now_ms, std::optional<int32_t> utc_offset_minutes)
      : now_ms_(now_ms), utc_offset_minutes_(utc_offset_minutes) {}

  void Add(const Finding& finding);
  bool IsHealthy() const;
  /// Whether a cause so far is about the node.
  bool Names(int32_t node) const;
  /// The causes, the worst first and otherwise in the order of Add; `healthy` and the time.
  v1::GetStatusResponse ToResponse() const;

 private:
  std::string TimeAgo(int64_t ago_ms) const;

  const int64_t now_ms_;
  const std::optional<int32_t> utc_offset_minutes_;
  std::vector<v1::Cause> causes_;
};

/// A name that a client chose: cut, and without what a terminal or a Finding would interpret.
std::string Shown(const std::string& name, size_t max_bytes = 64);
/// "a", "a and b", "a, b and c"; of a long list the beginning and "and 12 more".
std::string Listed(std::vector<std::string> items);
/// "node 3", "nodes 2 and 3"
std::string Named(const Nodes& nodes);
/// The number and `text`, whose "{has|have}" follow it: "1,014 partitions have".
std::string Counted(int64_t count, const std::string& text);

/// The impact of the nodes `absent`. It goes on to say so if the controller needs all other voters.
std::string WithControllerRisk(const std::string& impact, const Nodes& absent,
                               const Assessment& all);

// The rules, in the order in which causes explain each other.
void FindSecondClusters(const Assessment& all, CauseList& causes);
void FindNodeCauses(const Assessment& all, CauseList& causes);
void FindSlowCauses(const Assessment& all, CauseList& causes);
void FindReportedTroubles(const Assessment& all, CauseList& causes);
void FindBadListeners(const Assessment& all, CauseList& causes);
void FindDifferentOptions(const Assessment& all, CauseList& causes);
void FindControllerInOneRack(const Assessment& all, CauseList& causes);
void FindClusterCauses(const Assessment& all, CauseList& causes);
void FindTransactionCauses(const Assessment& all, CauseList& causes);
void FindCompactionCauses(const Assessment& all, CauseList& causes);
void FindGroupCauses(const Assessment& all, CauseList& causes);
void FindQueueCauses(const Assessment& all, CauseList& causes);
void FindMirrorCauses(const Assessment& all, CauseList& causes);
void FindQuotaCauses(const Assessment& all, CauseList& causes);
void FindUnmatchedRules(const Evidence& evidence, CauseList& causes);
void FindOnlySeedNodes(const Assessment& all, CauseList& causes);
void FindNodesBeyondCaller(const Assessment& all, CauseList& causes);

}  // namespace jangada::diagnosis
