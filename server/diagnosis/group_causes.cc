// The causes that concern consumer groups: committed offsets before the start of a log, or beyond
// its end. Both look like a lag of 0.
#include <map>

#include "server/diagnosis/cause_list.h"

namespace jangada::diagnosis {
namespace {

/// "groups a (2 records) and b (1 record)", of those with any `records`; empty: there is none.
std::string GroupsWith(const Assessment& all, int64_t (v1::GroupLag::*records)() const) {
  // For some seconds after its coordinator has changed, two nodes report a group.
  std::map<std::string, int64_t> found;
  for (const auto& [id, node] : all.nodes) {
    if (node.report == nullptr || node.state == NodeState::kDataLost) continue;
    for (const v1::GroupLag& group : node.report->groups()) {
      if ((group.*records)() > 0) found[group.group()] = (group.*records)();
    }
  }
  if (found.empty()) return "";
  std::vector<std::string> groups;
  groups.reserve(found.size());
  for (const auto& [group, count] : found) {
    groups.push_back(Shown(group) + " (" + Counted(count, "{record|records}") + ")");
  }
  return (found.size() == 1 ? "group " : "groups ") + Listed(std::move(groups));
}

}  // namespace

void FindGroupCauses(const Assessment& all, CauseList& causes) {
  if (const std::string groups = GroupsWith(all, &v1::GroupLag::missed_records); !groups.empty()) {
    causes.Add({.kind = "records_missed",
                .severity = v1::Cause::NOTICE,
                .what = "records were deleted before they were read by " + groups,
                .impact = "consumers skip them, or stop there",
                .next = "see where with jangada group describe, and keep records for longer; "
                        "jangada group reset-offsets accepts the loss"});
  }
  if (const auto groups = GroupsWith(all, &v1::GroupLag::beyond_end_records); !groups.empty()) {
    causes.Add(
        {.kind = "offsets_beyond_end",
         .severity = v1::Cause::NOTICE,
         .what = "offsets beyond the end of their partitions were committed by " + groups,
         .impact = "consumers skip or repeat records there",
         .next = "see where with jangada group describe, then: jangada group reset-offsets"});
  }
}

}  // namespace jangada::diagnosis
