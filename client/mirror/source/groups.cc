#include "client/mirror/source/groups.h"

#include <algorithm>
#include <utility>

#include "server/kafka/protocol/messages/09_offset_fetch.h"
#include "server/kafka/protocol/messages/16_list_groups.h"
#include "server/kafka/protocol/messages/90_describe_share_group_offsets.h"

namespace jangada::client::mirror {
namespace {

Status CheckCode(kafka::Code code) {
  return code == kafka::Code::kNone ? Status() : SourceError(code);
}

Result<Positions> ReadCommittedOffsets(SourceConnection& coordinator, const std::string& group,
                                       bool stable) {
  kafka::OffsetFetchRequest request;
  request.group_id = group;
  request.require_stable = stable;
  TRY_ASSIGN(const auto response, coordinator.Call(request, {3, 7}));
  TRY(CheckCode(response.error_code));
  Positions positions;
  for (const auto& topic : response.topics) {
    for (const auto& partition : topic.partitions) {
      TRY(CheckCode(partition.error_code));
      positions[{topic.name, partition.index}] = {partition.committed_offset,
                                                  partition.metadata.value_or("")};
    }
  }
  return positions;
}

Result<Positions> ReadStartOffsets(SourceConnection& coordinator, const std::string& group) {
  const kafka::DescribeShareGroupOffsetsRequest request{{{group, std::nullopt}}};
  TRY_ASSIGN(const auto response, coordinator.Call(request, {0, 1}));
  Positions positions;
  for (const auto& answered : response.groups) {
    TRY(CheckCode(answered.error_code));
    for (const auto& topic : answered.topics) {
      for (const auto& partition : topic.partitions) {
        TRY(CheckCode(partition.error_code));
        positions[{topic.name, partition.index}] = {.offset = partition.start_offset,
                                                    .unfinished = partition.lag};
      }
    }
  }
  return positions;
}

/// A broker lists the groups that it coordinates.
Status AddGroupsOf(Source& source, int32_t broker, const NamePattern& names, bool stable,
                   SourceGroups& all) {
  TRY_ASSIGN(SourceConnection* const coordinator, source.Broker(broker));
  TRY_ASSIGN(const auto listed, coordinator->Call(kafka::ListGroupsRequest(), {1, 5}));
  TRY(CheckCode(listed.error_code));
  for (const auto& one : listed.groups) {
    if (!names.Matches(one.group_id)) continue;
    const bool is_queue = one.group_type == "share" || one.protocol_type == "share";
    Result<Positions> positions = is_queue
                                      ? ReadStartOffsets(*coordinator, one.group_id)
                                      : ReadCommittedOffsets(*coordinator, one.group_id, stable);
    if (!positions.ok()) {
      all.unread.push_back(
          {positions.error().code, "the offsets of group '" + one.group_id +
                                       "' cannot be read: " + positions.error().message});
      TRY(coordinator->Connect());
      continue;
    }
    const std::string& state = one.group_state;
    all.groups.push_back({.name = one.group_id,
                          .is_queue = is_queue,
                          .has_members = !state.empty() && state != "Empty" && state != "Dead",
                          .positions = *std::move(positions)});
  }
  return {};
}

}  // namespace

SourceGroups ReadGroups(Source& source, const SourceCluster& cluster, const NamePattern& names,
                        bool stable) {
  SourceGroups all;
  for (const auto& [broker, address] : cluster.brokers) {
    const Status added = AddGroupsOf(source, broker, names, stable, all);
    if (!added.ok())
      all.unread.push_back(
          {added.error().code, "groups cannot be listed: " + added.error().message});
  }
  for (SourceGroup& group : all.groups) {
    std::erase_if(group.positions, [&cluster](const auto& position) {
      return position.second.offset < 0 || !cluster.topics.contains(position.first.topic);
    });
  }
  std::erase_if(all.groups, [](const SourceGroup& group) { return group.positions.empty(); });
  std::ranges::sort(all.groups, {}, &SourceGroup::name);
  return all;
}

}  // namespace jangada::client::mirror
