#include "client/mirror/readiness.h"

#include <set>

#include "client/mirror/group_copy.h"

namespace jangada::client::mirror {
namespace {

/// Returns whether its partitions can be compared with the source's.
bool CheckTopic(const CutOverView& view, const MirroredTopic& mirror,
                std::vector<Obstacle>& obstacles) {
  const std::string& name = mirror.name();
  if (!HasSource(mirror, view.cluster)) {
    obstacles.push_back({name + (view.cluster.topics.contains(name)
                                     ? " is no mirror of the source's topic of that name"
                                     : " is missing at the source, or its ACLs hide it"),
                         false});
    return false;
  }
  const auto partitions = std::ssize(view.cluster.topics.at(name).partitions);
  if (partitions == mirror.partitions()) return true;
  obstacles.push_back({name + " has " + std::to_string(partitions) +
                       " partitions at the source and " + std::to_string(mirror.partitions()) +
                       " here"});
  return false;
}

void CheckPartition(const CutOverView& view, const v1::MirrorPartition& copy,
                    std::vector<Obstacle>& obstacles) {
  const TopicPartition where{copy.topic(), copy.partition()};
  const std::string name = NameOf(where);
  if (copy.has_diverged_at()) {
    obstacles.push_back({name + ": " + server::DivergedReason(copy.diverged_at()), false});
    return;
  }
  if (!view.confirmed.ok()) return;
  const int64_t end = view.ends.at(where);
  if (!copy.stop_reason().empty() && copy.end_offset() != end) {
    obstacles.push_back({name + " has stopped: " + copy.stop_reason()});
  } else if (copy.end_offset() > end) {
    obstacles.push_back({name + " ends at " + std::to_string(copy.end_offset()) + " here and at " +
                             std::to_string(end) + " at the source",
                         false});
  } else if (view.stable_ends.at(where) < end) {
    obstacles.push_back({name + " has an open transaction at the source, from offset " +
                         std::to_string(view.stable_ends.at(where))});
  } else if (copy.end_offset() < end) {
    obstacles.push_back({name + " lacks the offsets from " + std::to_string(copy.end_offset()) +
                         " to " + std::to_string(end - 1)});
  }
  if (copy.needs_verify())
    obstacles.push_back({name + " may lack tombstones: run `jangada mirror verify`", false});
}

}  // namespace

Result<std::map<TopicPartition, int64_t>> ReadBounds(Source& source, const SourceCluster& cluster,
                                                     Bound bound) {
  const std::vector<SourcePlace> places = PlacesOf(cluster);
  const std::vector<Result<int64_t>> listed = source.ListOffsets(places, bound);
  std::map<TopicPartition, int64_t> bounds;
  for (size_t i = 0; i < places.size(); ++i) {
    if (!listed[i].ok())
      return Error{listed[i].error().code,
                   NameOf(places[i].where) + ": " + listed[i].error().message};
    bounds[places[i].where] = *listed[i];
  }
  return bounds;
}

Status ConfirmAllLeaders(Source& source, const NamePattern& topics, const SourceCluster& cluster) {
  const std::vector<SourcePlace> places = PlacesOf(cluster);
  const std::vector<Status> confirmed = source.ConfirmLeaders(topics, places);
  for (size_t i = 0; i < places.size(); ++i) {
    if (confirmed[i].ok()) continue;
    return Error{confirmed[i].error().code,
                 NameOf(places[i].where) + ": " + confirmed[i].error().message};
  }
  return {};
}

/// The source's ends are read last, so a copy that ends beyond them has diverged.
Result<CutOverView> LookAtCutOver(Source& source, const Target& target, const NamePattern& topics,
                                  const NamePattern& groups) {
  CutOverView view;
  TRY_ASSIGN(view.mirrors, target.Describe(topics, /*with_partitions=*/true));
  TRY_ASSIGN(view.cluster, source.Describe(topics, Brokers::kAll));
  for (const MirroredTopic& mirror : view.mirrors.topics()) {
    if (!mirror.is_mirror() && HasSource(mirror, view.cluster))
      view.cluster.topics.erase(mirror.name());
  }
  view.groups = ReadGroupsOfBoth(source, target, view.cluster, groups, /*stable=*/true);
  const auto read_ends = [&]() -> Status {
    TRY_ASSIGN(view.stable_ends, ReadBounds(source, view.cluster, Bound::kStableEnd));
    TRY_ASSIGN(view.ends, ReadBounds(source, view.cluster, Bound::kEnd));
    return ConfirmAllLeaders(source, topics, view.cluster);
  };
  view.confirmed = read_ends();
  if (!view.confirmed.ok() && !IsPassing(view.confirmed.error().code))
    return view.confirmed.error();
  return view;
}

std::vector<Obstacle> ObstaclesOf(const CutOverView& view) {
  std::vector<Obstacle> obstacles;
  if (!view.confirmed.ok()) obstacles.push_back({view.confirmed.error().message});
  std::set<std::string> mirrored;
  std::set<TopicPartition> unseen;
  for (const MirroredTopic& mirror : view.mirrors.topics()) {
    if (!mirror.is_mirror()) continue;
    mirrored.insert(mirror.name());
    if (!CheckTopic(view, mirror, obstacles)) continue;
    for (int32_t i = 0; i < mirror.partitions(); ++i) unseen.insert({mirror.name(), i});
  }
  for (const auto& [name, topic] : view.cluster.topics) {
    if (!mirrored.contains(name)) obstacles.push_back({name + " is not mirrored here"});
  }
  for (const v1::MirrorPartition& copy : view.mirrors.partitions()) {
    if (unseen.erase({copy.topic(), copy.partition()}) > 0) CheckPartition(view, copy, obstacles);
  }
  for (const TopicPartition& where : unseen)
    obstacles.push_back({NameOf(where) + " has no leader here"});
  for (const SourceGroup& group : view.groups.groups) {
    if (group.has_members)
      obstacles.push_back({"group '" + group.name + "' still has members at the source"});
  }
  for (const auto& [group, unread] : view.groups.unread) {
    const bool is_denied = unread.code == ErrorCode::kPermissionDenied;
    obstacles.push_back(
        {unread.message + (is_denied ? "; allow Describe, or leave it out of --groups" : ""),
         !is_denied});
  }
  return obstacles;
}

}  // namespace jangada::client::mirror
