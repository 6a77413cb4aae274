// The part of json.h that lists and describes consumer groups.
#include <nlohmann/json.hpp>
#include <utility>

#include "client/cli/output/group_names.h"
#include "client/cli/output/json.h"
#include "client/cli/output/json_values.h"

namespace jangada::client::json {
namespace {

Json SecondsOrNull(int64_t ms) { return ms < 0 ? Json() : Json(static_cast<double>(ms) / 1000); }

}  // namespace

std::string Groups(const GroupListView& view, const std::vector<GroupLag>& lags) {
  Json list = Json::array();
  for (const GroupEntry& group : view.groups) {
    const GroupLag& lag = lags.at(list.size());
    list.push_back({{"group", group.group},
                    {"state", NameOf(group.state)},
                    {"door", TextOrNull(NameOf(group.door))},
                    {"coordinator", group.coordinator},
                    {"lag_records", OrNull(lag.records)},
                    {"lag_seconds", SecondsOrNull(lag.ms)},
                    {"missed_records", OrNull(lag.missed_records)},
                    {"type", NameOf(group.type)}});
  }
  return Document({{"groups", std::move(list)}, {"unanswered", view.unanswered}});
}

std::string Group(const GroupView& group) {
  const auto listed = [](const std::vector<TopicPartition>& partitions) {
    Json list = Json::array();
    for (const TopicPartition& where : partitions) {
      list.push_back({{"topic", where.topic}, {"partition", where.partition}});
    }
    return list;
  };
  Json members = Json::array();
  for (const GroupMemberView& member : group.members) {
    members.push_back({{"member", member.member_id},
                       {"instance", TextOrNull(member.instance_id)},
                       {"client", member.client_id},
                       {"host", member.client_host},
                       {"partitions", listed(member.partitions)},
                       {"type", NameOf(member.type)},
                       {"target_partitions", listed(member.target_partitions)}});
  }
  Json partitions = Json::array();
  for (const GroupPartitionView& partition : group.partitions) {
    const bool answered = partition.error.empty();
    partitions.push_back({{"topic", partition.where.topic},
                          {"partition", partition.where.partition},
                          {"committed", OrNull(partition.committed_offset)},
                          {"metadata", TextOrNull(partition.metadata)},
                          {"start", answered ? Json(partition.log_start_offset) : Json()},
                          {"end", answered ? Json(partition.log_end_offset) : Json()},
                          {"lag_records", OrNull(partition.lag_records)},
                          {"lag_seconds", SecondsOrNull(partition.lag_ms)},
                          {"missed_records", OrNull(MissedRecords(partition))},
                          {"member", TextOrNull(partition.member_id)},
                          {"error", TextOrNull(partition.error)}});
  }
  const GroupLag lag = LagOfAll(group);
  Json document = {{"group", group.group},
                   {"state", NameOf(group.state)},
                   {"door", TextOrNull(NameOf(group.door))},
                   {"coordinator", group.coordinator},
                   {"assignor", TextOrNull(group.assignor)},
                   {"lag_records", OrNull(lag.records)},
                   {"lag_seconds", SecondsOrNull(lag.ms)},
                   {"missed_records", OrNull(lag.missed_records)},
                   {"members", std::move(members)},
                   {"partitions", std::move(partitions)},
                   {"type", NameOf(group.type)},
                   {"epoch", group.epoch}};
  if (const auto& last = group.last_rebalance) {
    document["last_rebalance"] = {{"cause", last->cause},
                                  {"description", last->description},
                                  {"member", TextOrNull(last->member_id)},
                                  {"at_ms", last->at_ms}};
  }
  return Document(document);
}

}  // namespace jangada::client::json
