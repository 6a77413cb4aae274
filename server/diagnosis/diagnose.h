// Diagnose: from what the nodes report to the causes of trouble, one line each, the worst first. A
// symptom that a cause explains gets no line of its own. The work grows with the nodes and with the
// classes of partitions, not with the partitions. docs/reference/status.md lists the causes. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "jangada/v1/status.pb.h"

namespace jangada::diagnosis {

/// In a field `..._for_ms`: the condition holds, but its beginning is not known.
inline constexpr int64_t kUnknownAge = -1;

/// What came of asking one node for its report.
struct Probe {
  v1::Reach reach = v1::REACH_UNSPECIFIED;         // from the node that diagnoses
  v1::Reach caller_reach = v1::REACH_UNSPECIFIED;  // from its client
  std::optional<v1::NodeReport> report;
  bool was_cut_short = false;  // the call failed before its time was up, and was not refused
  std::string tls_fault = {};  // then: how its TLS disagrees with that of the node that diagnoses
  struct ListenerFault {
    std::string address;
    std::string fault;
  };
  std::map<std::string, ListenerFault> listener_faults = {};  // by the listener's name
};

/// Stored denies, or quotas, that can match nothing.
struct UnmatchedRuleSet {
  int64_t count = 0;
  std::vector<std::string> examples = {};  // the first few, described
};

struct Evidence {
  v1::NodeReport view;              // members and partitions are taken from this report
  std::map<int32_t, Probe> probes;  // by node
  int64_t now_ms = 0;
  std::optional<int32_t> utc_offset_minutes;
  UnmatchedRuleSet unmatched_denies = {};
  UnmatchedRuleSet unmatched_quotas = {};
};

v1::GetStatusResponse Diagnose(const Evidence& evidence);

/// Where no node answered at any of these addresses.
v1::GetStatusResponse DiagnoseSilence(const std::map<std::string, v1::Reach>& addresses,
                                      int64_t now_ms);

/// By one node's knowledge alone.
v1::PartitionCounts CountPartitions(const v1::NodeReport& view);

/// Of a call that gRPC ended with this message. It tells a refusal in words only; where they
/// change, a node that is down counts as silent.
inline v1::Reach ReachOfFailure(const std::string& message) {
  const bool refused = message.find("Connection refused") != std::string::npos;
  return refused ? v1::REACH_REFUSED : v1::REACH_SILENT;
}

}  // namespace jangada::diagnosis
