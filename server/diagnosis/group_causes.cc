// The causes that concern consumer groups: committed offsets before the start of a log, or beyond
// its end, which both look like a lag of 0; and groups that do not get on. These are troubles of
// applications, so all are notices.
#include <algorithm>
#include <map>
#include <set>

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

using GroupStall = v1::NodeReport::GroupStall;

/// One line for all groups with these kinds of stalls, with the details of the oldest.
void FindStalls(const Assessment& all, const std::set<GroupStall::Kind>& kinds, Finding finding,
                CauseList& causes) {
  std::map<std::string, const GroupStall*> found;
  for (const auto& [id, node] : all.nodes) {
    if (node.report == nullptr || node.state == NodeState::kDataLost) continue;
    for (const GroupStall& stall : node.report->group_stalls()) {
      if (kinds.contains(stall.kind())) found[stall.group()] = &stall;
    }
  }
  if (found.empty()) return;
  std::vector<std::string> names;
  const GroupStall* oldest = found.begin()->second;
  for (const auto& [name, stall] : found) {
    names.push_back(Shown(name));
    if (stall->for_ms() > oldest->for_ms()) oldest = stall;
  }
  const bool is_one = found.size() == 1;
  finding.severity = v1::Cause::NOTICE;
  finding.what = (is_one ? "group " : "groups ") + Listed(std::move(names)) +
                 (is_one ? " has " : " have ") + finding.what;
  finding.for_ms = oldest->for_ms();
  if (finding.impact.empty()) {
    finding.impact = Counted(oldest->lag_records(), "{record waits|records wait}");
    if (!is_one) finding.impact += " for " + Shown(oldest->group());
  }
  if (oldest->partitions() > 0) {
    finding.impact += " from offset " + std::to_string(oldest->offset()) + " of " +
                      oldest->topic() + "/" + std::to_string(oldest->partition());
  }
  if (const int32_t more = oldest->partitions() - 1; more > 0) {
    finding.impact += ", and others in " + Counted(more, "more {partition|partitions}");
  }
  causes.Add(finding);
}

/// A producer names its group only when it commits, which a transaction that times out never
/// reaches. So no node knows whose transactions these are, and the line gives both facts.
void FindGroupsWithTimeouts(const Assessment& all, CauseList& causes) {
  const v1::NodeReport::TimeoutStreak* longest = nullptr;
  for (const auto& [id, node] : all.nodes) {
    if (node.report == nullptr || node.state == NodeState::kDataLost) continue;
    for (const auto& streak : node.report->timeout_streaks()) {
      if (longest == nullptr || streak.count() > longest->count()) longest = &streak;
    }
  }
  if (longest == nullptr) return;
  const std::string& id = longest->transactional_id();
  FindStalls(
      all, {GroupStall::STUCK, GroupStall::UNCOMMITTED},
      {.kind = "group_transactions_time_out",
       .what = "not advanced",
       .next = Counted(longest->count(), "transactions") + " of " +
               (id.empty() ? "one producer" : Shown(id)) + " in a row have timed out after " +
               Counted(longest->timeout_ms(), "ms") +
               ": if they process these records, poll fewer at a time or raise the time-out"},
      causes);
}

void FindStalledGroups(const Assessment& all, CauseList& causes) {
  FindStalls(all, {GroupStall::REBALANCING},
             {.kind = "group_rebalancing",
              .what = "kept rebalancing",
              .impact = "members read little or nothing",
              .next = "find the member that comes and goes, or polls too seldom: jangada group "
                      "describe names the last cause"},
             causes);
  FindStalls(all, {GroupStall::WAITS_FOR_TRANSACTION},
             {.kind = "group_waits_for_transaction",
              .what = "waited for an open transaction",
              .next = "find it with jangada transaction list"},
             causes);
  FindStalls(all, {GroupStall::STUCK},
             {.kind = "group_stuck",
              .what = "had a member that has not advanced",
              .next = "read the log of the member that jangada group describe names: it may fail "
                      "at that record, have died, or commit seldom"},
             causes);
  FindStalls(all, {GroupStall::FALLING_BEHIND},
             {.kind = "group_falling_behind",
              .what = "been falling behind",
              .next = "add members, up to one a partition, or make them quicker"},
             causes);
  FindStalls(all, {GroupStall::ABANDONED},
             {.kind = "group_abandoned",
              .what = "had no members",
              .next = "start the consumers, or if they are not needed: jangada group delete"},
             causes);
}

}  // namespace

void FindGroupCauses(const Assessment& all, CauseList& causes) {
  FindGroupsWithTimeouts(all, causes);
  FindStalledGroups(all, causes);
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
