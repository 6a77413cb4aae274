#include "client/mirror/source/groups.h"

#include <algorithm>
#include <utility>

#include "server/kafka/protocol/messages/09_offset_fetch.h"
#include "server/kafka/protocol/messages/10_find_coordinator.h"
#include "server/kafka/protocol/messages/15_describe_groups.h"
#include "server/kafka/protocol/messages/16_list_groups.h"
#include "server/kafka/protocol/messages/90_describe_share_group_offsets.h"

namespace jangada::client::mirror {
namespace {

constexpr size_t kCoordinatorsAtOnce = 500;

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
      positions[{topic.name, partition.index}] = {.offset = partition.committed_offset,
                                                  .metadata = partition.metadata.value_or(""),
                                                  .leader_epoch = partition.committed_leader_epoch};
    }
  }
  return positions;
}

Result<Positions> ReadStartOffsets(SourceConnection& coordinator, const std::string& group) {
  const kafka::DescribeShareGroupOffsetsRequest request{.groups = {{group, std::nullopt}},
                                                        .counts_dead = true};
  TRY_ASSIGN(const auto response, coordinator.Call(request, {0, 1}));
  Positions positions;
  for (const auto& answered : response.groups) {
    TRY(CheckCode(answered.error_code));
    for (const auto& topic : answered.topics) {
      for (const auto& partition : topic.partitions) {
        TRY(CheckCode(partition.error_code));
        positions[{topic.name, partition.index}] = {
            .offset = partition.start_offset, .unfinished = partition.lag, .dead = partition.dead};
      }
    }
  }
  return positions;
}

/// Empty where the ACLs do not allow it.
Result<QueueSettings> ReadQueueSettings(SourceConnection& broker, const std::string& queue) {
  kafka::DescribeConfigsRequest request;
  request.resources.push_back({kafka::ResourceType::kGroup, queue, std::nullopt});
  TRY_ASSIGN(const auto response, broker.Call(request, {1, 4}));
  if (response.results.empty()) return QueueSettings();
  return QueueSettingsToCopy(response.results.front().configs);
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
    TRY_ASSIGN(group.settings, ReadQueueSettings(coordinator, group.name));
  }
  return group;
}

Error OffsetsUnread(const std::string& group, const Error& error) {
  return {error.code, "the offsets of group '" + group + "' cannot be read: " + error.message};
}

/// By group, as the broker with the newest view names them.
Result<std::map<std::string, Result<int32_t>>> FindCoordinators(
    Source& source, const std::vector<std::string>& groups) {
  constexpr Versions kForMany{4, 4};
  std::map<std::string, Result<int32_t>> coordinators;
  const auto add = [&coordinators](const std::string& group, const auto& found) {
    coordinators.emplace(group, found.error_code == kafka::Code::kNone
                                    ? Result<int32_t>(found.node_id)
                                    : SourceError(found.error_code));
  };
  SourceConnection& broker = source.NewestBroker();
  TRY(broker.Connect());
  const bool takes_many = broker.Offers(kafka::FindCoordinatorRequest::kKey, kForMany);
  for (auto next = groups.begin(); next != groups.end();) {
    kafka::FindCoordinatorRequest request;
    if (!takes_many) {
      request.key = *next++;
      TRY_ASSIGN(const auto found, broker.Call(request, {1, 3}));
      add(request.key, found);
      continue;
    }
    while (next != groups.end() && request.coordinator_keys.size() < kCoordinatorsAtOnce)
      request.coordinator_keys.push_back(*next++);
    TRY_ASSIGN(const auto found, broker.Call(request, kForMany));
    for (const auto& one : found.coordinators) add(one.key, one);
  }
  for (const std::string& group : groups)
    coordinators.emplace(group, SourceError(kafka::Code::kCoordinatorNotAvailable));
  return coordinators;
}

using EpochOfPartition = std::pair<TopicPartition, int32_t>;

/// A request may name each partition once, so it takes one for each epoch of a partition.
std::map<EpochOfPartition, Result<int64_t>> ReadEpochEnds(Source& source,
                                                          const SourceCluster& cluster,
                                                          std::set<EpochOfPartition> wanted) {
  std::map<EpochOfPartition, Result<int64_t>> ends;
  while (!wanted.empty()) {
    std::vector<SourcePlace> places;
    std::vector<int32_t> epochs;
    for (const auto& [where, epoch] : wanted) {
      if (!places.empty() && places.back().where == where) continue;
      const Uuid& id = cluster.topics.at(where.topic).id;
      places.push_back({where, id, cluster.LeaderOf(where.topic, id, where.partition)});
      epochs.push_back(epoch);
    }
    std::vector<Result<int64_t>> answers = source.EndsOfEpochs(places, epochs);
    for (size_t i = 0; i < places.size(); ++i) {
      wanted.erase({places[i].where, epochs[i]});
      ends.emplace(EpochOfPartition(places[i].where, epochs[i]), std::move(answers[i]));
    }
  }
  return ends;
}

/// An unclean election or a restore gives the offsets of lost records to new ones. A consumer finds
/// that by the leader epoch of its group's commit, and goes back to where that epoch ends
/// (KIP-320). The epoch means nothing in the copy, so the position goes back now. Members do that
/// themselves.
void RewindToEpochEnds(Source& source, const SourceCluster& cluster, SourceGroups& all) {
  const auto is_in_doubt = [&cluster](const SourceGroup& group, const TopicPartition& where,
                                      const GroupPosition& position) {
    const Uuid& id = cluster.topics.at(where.topic).id;
    return !group.has_members && position.leader_epoch >= 0 &&
           position.leader_epoch != cluster.LeaderOf(where.topic, id, where.partition).epoch;
  };
  std::set<EpochOfPartition> wanted;
  for (const SourceGroup& group : all.groups) {
    for (const auto& [where, position] : group.positions) {
      if (is_in_doubt(group, where, position)) wanted.emplace(where, position.leader_epoch);
    }
  }
  const auto ends = ReadEpochEnds(source, cluster, std::move(wanted));
  const auto rewind = [&](SourceGroup& group) -> Status {
    for (auto& [where, position] : group.positions) {
      if (!is_in_doubt(group, where, position)) continue;
      const Result<int64_t>& end = ends.at({where, position.leader_epoch});
      if (!end.ok()) return Error{end.error().code, NameOf(where) + ": " + end.error().message};
      if (*end >= 0 && *end < position.offset)
        position.lost_offset = std::exchange(position.offset, *end);
    }
    return {};
  };
  for (SourceGroup& group : std::exchange(all.groups, {})) {
    if (const Status rewound = rewind(group); rewound.ok()) {
      all.groups.push_back(std::move(group));
    } else {
      all.unread.push_back({group.name, OffsetsUnread(group.name, rewound.error())});
    }
  }
}

}  // namespace

SourceGroups ReadGroups(Source& source, const SourceCluster& cluster, const NamePattern& names,
                        bool stable) {
  SourceGroups all;
  // A broker lists the groups that it coordinates, or that it did before it was cut off.
  std::set<std::string> listed_elsewhere;
  std::set<std::string> listed_by_coordinator;
  const auto add_groups_of = [&](int32_t broker) -> Status {
    TRY_ASSIGN(SourceConnection* const lister, source.Broker(broker));
    TRY_ASSIGN(auto listed, lister->Call(kafka::ListGroupsRequest(), {1, 5}));
    TRY(CheckCode(listed.error_code));
    std::erase_if(listed.groups,
                  [&names](const auto& one) { return !names.Matches(one.group_id); });
    std::vector<std::string> ids;
    ids.reserve(listed.groups.size());
    for (const auto& one : listed.groups) ids.push_back(one.group_id);
    TRY_ASSIGN(const auto coordinators, FindCoordinators(source, ids));
    for (const auto& one : listed.groups) {
      const Result<int32_t>& coordinator = coordinators.at(one.group_id);
      if (coordinator.ok() && *coordinator != broker) {
        listed_elsewhere.insert(one.group_id);
        continue;
      }
      if (!listed_by_coordinator.insert(one.group_id).second) continue;
      Result<SourceGroup> group =
          coordinator.ok() ? ReadListed(*lister, cluster, one, stable) : coordinator.error();
      if (!group.ok()) {
        all.unread.push_back({one.group_id, OffsetsUnread(one.group_id, group.error())});
        TRY(lister->Connect());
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
  for (const std::string& group : listed_elsewhere) {
    if (!listed_by_coordinator.contains(group))
      all.unread.push_back(
          {group, OffsetsUnread(group, SourceError(kafka::Code::kNotCoordinator))});
  }
  RewindToEpochEnds(source, cluster, all);
  std::ranges::sort(all.groups, {}, &SourceGroup::name);
  return all;
}

Result<std::vector<SourceGroup>> ReadConfiguredQueues(Source& source, const NamePattern& names,
                                                      const std::set<std::string>& known) {
  std::vector<SourceGroup> queues;
  TRY_ASSIGN(const std::vector<std::string> configured, source.ConfiguredGroups());
  for (const std::string& name : configured) {
    if (!names.Matches(name) || known.contains(name)) continue;
    TRY_ASSIGN(QueueSettings settings, ReadQueueSettings(source.NewestBroker(), name));
    if (std::ranges::any_of(settings, [](const auto& one) { return one.second.has_value(); }))
      queues.push_back({.name = name, .is_queue = true, .settings = std::move(settings)});
  }
  return queues;
}

Result<Positions> ReadOffsetsOf(Source& source, const SourceCluster& cluster,
                                const std::string& group) {
  const auto read = [&]() -> Result<Positions> {
    TRY_ASSIGN(const auto coordinators, FindCoordinators(source, {group}));
    const Result<int32_t>& broker = coordinators.at(group);
    if (!broker.ok()) return broker.error();
    TRY_ASSIGN(SourceConnection* const coordinator, source.Broker(*broker));
    return ReadCommittedOffsets(*coordinator, group, /*stable=*/false);
  };
  Result<Positions> positions = read();
  if (!positions.ok()) return OffsetsUnread(group, positions.error());
  SourceGroups one;
  one.groups.push_back({.name = group, .positions = InTopicsOf(cluster, *std::move(positions))});
  RewindToEpochEnds(source, cluster, one);
  if (!one.unread.empty()) return one.unread.front().error;
  return std::move(one.groups.front().positions);
}

}  // namespace jangada::client::mirror
