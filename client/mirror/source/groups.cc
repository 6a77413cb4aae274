#include "client/mirror/source/groups.h"

#include <algorithm>
#include <utility>

#include "server/cluster/queue_config.h"
#include "server/kafka/protocol/messages/09_offset_fetch.h"
#include "server/kafka/protocol/messages/10_find_coordinator.h"
#include "server/kafka/protocol/messages/15_describe_groups.h"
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
  Positions positions;
  if (response.error_code == kafka::Code::kGroupIdNotFound) return positions;
  TRY(CheckCode(response.error_code));
  for (const auto& topic : response.topics) {
    for (const auto& partition : topic.partitions) {
      TRY(CheckCode(partition.error_code));
      if (partition.committed_offset < 0) continue;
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

/// Empty where the ACLs do not allow it.
Result<std::string> ReadStartRule(SourceConnection& broker, const std::string& queue) {
  kafka::DescribeConfigsRequest request;
  request.resources.push_back({kafka::ResourceType::kGroup, queue, std::nullopt});
  TRY_ASSIGN(const auto response, broker.Call(request, {1, 4}));
  for (const auto& result : response.results) {
    for (const auto& config : result.configs) {
      if (config.name == server::kQueueStartKey) return config.value.value_or("");
    }
  }
  return std::string();
}

/// Before Kafka 2.6 the list of groups has no states.
Result<bool> HasMembers(SourceConnection& coordinator, const std::string& group,
                        std::string state) {
  if (state.empty()) {
    TRY_ASSIGN(const auto response,
               coordinator.Call(kafka::DescribeGroupsRequest{{group}}, {0, 5}));
    for (const auto& described : response.groups) {
      TRY(CheckCode(described.error_code));
      state = described.group_state;
    }
  }
  return state != "Empty" && state != "Dead";
}

Positions InTopicsOf(const SourceCluster& cluster, Positions positions) {
  std::erase_if(positions,
                [&](const auto& one) { return !cluster.topics.contains(one.first.topic); });
  return positions;
}

Result<SourceGroup> ReadListed(SourceConnection& coordinator, const SourceCluster& cluster,
                               const kafka::ListGroupsResponse::Group& listed, bool stable) {
  SourceGroup group{.name = listed.group_id,
                    .is_queue = listed.group_type == "share" || listed.protocol_type == "share"};
  TRY_ASSIGN(Positions positions, group.is_queue
                                      ? ReadStartOffsets(coordinator, group.name)
                                      : ReadCommittedOffsets(coordinator, group.name, stable));
  group.positions = InTopicsOf(cluster, std::move(positions));
  if (group.positions.empty()) return group;
  TRY_ASSIGN(group.has_members, HasMembers(coordinator, group.name, listed.group_state));
  if (group.is_queue) {
    TRY_ASSIGN(group.start_rule, ReadStartRule(coordinator, group.name));
  }
  return group;
}

Error OffsetsUnread(const std::string& group, const Error& error) {
  return {error.code, "the offsets of group '" + group + "' cannot be read: " + error.message};
}

}  // namespace

SourceGroups ReadGroups(Source& source, const SourceCluster& cluster, const NamePattern& names,
                        bool stable) {
  SourceGroups all;
  // A broker lists the groups that it coordinates.
  const auto add_groups_of = [&](int32_t broker) -> Status {
    TRY_ASSIGN(SourceConnection* const coordinator, source.Broker(broker));
    TRY_ASSIGN(const auto listed, coordinator->Call(kafka::ListGroupsRequest(), {1, 5}));
    TRY(CheckCode(listed.error_code));
    for (const auto& one : listed.groups) {
      if (!names.Matches(one.group_id)) continue;
      Result<SourceGroup> group = ReadListed(*coordinator, cluster, one, stable);
      if (!group.ok()) {
        all.unread.push_back({one.group_id, OffsetsUnread(one.group_id, group.error())});
        TRY(coordinator->Connect());
      } else if (!group->positions.empty()) {
        all.groups.push_back(*std::move(group));
      }
    }
    return {};
  };
  for (const auto& [broker, address] : cluster.brokers) {
    const Status added = add_groups_of(broker);
    if (added.ok()) continue;
    all.unread.push_back(
        {{}, {added.error().code, "groups cannot be listed: " + added.error().message}});
  }
  std::ranges::sort(all.groups, {}, &SourceGroup::name);
  return all;
}

Result<std::vector<SourceGroup>> ReadConfiguredQueues(Source& source, const NamePattern& names,
                                                      const std::set<std::string>& known) {
  std::vector<SourceGroup> queues;
  TRY_ASSIGN(const std::vector<std::string> configured, source.ConfiguredGroups());
  for (const std::string& name : configured) {
    if (!names.Matches(name) || known.contains(name)) continue;
    TRY_ASSIGN(const std::string rule, ReadStartRule(source.AnyBroker(), name));
    if (!rule.empty() && rule != "latest")
      queues.push_back({.name = name, .is_queue = true, .start_rule = rule});
  }
  return queues;
}

Result<Positions> ReadOffsetsOf(Source& source, const SourceCluster& cluster,
                                const std::string& group) {
  const auto read = [&]() -> Result<Positions> {
    kafka::FindCoordinatorRequest request;
    request.key = group;
    TRY_ASSIGN(const auto found, source.AnyBroker().Call(request, {1, 3}));
    TRY(CheckCode(found.error_code));
    TRY_ASSIGN(SourceConnection* const coordinator, source.Broker(found.node_id));
    return ReadCommittedOffsets(*coordinator, group, /*stable=*/false);
  };
  Result<Positions> positions = read();
  if (!positions.ok()) return OffsetsUnread(group, positions.error());
  return InTopicsOf(cluster, *std::move(positions));
}

}  // namespace jangada::client::mirror
