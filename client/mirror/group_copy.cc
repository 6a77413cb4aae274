#include "client/mirror/group_copy.h"

#include <algorithm>
#include <set>
#include <utility>

#include "client/mirror/position_plan.h"
#include "server/cluster/queue_config.h"

namespace jangada::client::mirror {
namespace {

Error OfGroup(const std::string& group, const Error& error) {
  return {error.code, "the offsets of group '" + group + "' are not copied: " + error.message};
}

/// Adds the group if it has offsets here.
Status AddUnlisted(Source& source, const Target& target, const SourceCluster& cluster,
                   SourceGroup group, std::vector<SourceGroup>& groups) {
  Result<Positions> here = target.PositionsOf(group);
  if (!here.ok() && here.error().code == ErrorCode::kPermissionDenied) return {};  // not ours
  if (!here.ok()) return OfGroup(group.name, here.error());
  std::erase_if(*here, [&](const auto& one) { return !cluster.topics.contains(one.first.topic); });
  if (here->empty()) return {};
  if (std::ranges::any_of(*here, [](const auto& one) { return one.second.is_mirrored; })) {
    TRY_ASSIGN(group.positions, ReadOffsetsOf(source, cluster, group.name));
  }
  groups.push_back(std::move(group));
  return {};
}

Status HandOver(const Target& target, const SourceGroup& group) {
  TRY_ASSIGN(const Positions here, target.PositionsOf(group));
  Positions handed;
  for (const auto& [where, position] : here) {
    const int64_t at_source = OffsetIn(group.positions, where);
    if (position.is_mirrored || at_source < 0) continue;
    if (!group.is_queue) handed[where] = position;
    if (group.is_queue && at_source < position.offset) handed[where] = {at_source};
  }
  return handed.empty() ? Status() : target.SetPositions(group, handed);
}

/// Its share.auto.offset.reset; empty: that is not known.
std::string StartRuleOf(const QueueSettings& settings) {
  const auto rule = settings.find(server::kQueueStartKey);
  return rule == settings.end() ? "" : rule->second.value_or("latest");
}

/// Where the source's queue would begin in a partition that it has not read yet. If its rule is not
/// known, that is the beginning, which loses no job.
Result<int64_t> FirstJob(const Target& target, const SourceGroup& queue,
                         const TopicPartition& where, int64_t end) {
  const auto config =
      server::ParseQueueConfig({{server::kQueueStartKey, StartRuleOf(queue.settings)}});
  if (!config.ok() || config->start_ago_ms >= target.DateMs()) return int64_t{0};
  if (config->start_ago_ms == 0) return end;
  const OffsetQuery query{where, OffsetQuery::At::kTimestamp,
                          target.DateMs() - config->start_ago_ms};
  TRY_ASSIGN(const auto found, target.client.ListOffsets({query}, target.timeout_ms));
  return found.front().offset < 0 ? end : found.front().offset;
}

/// A start that the queue has here stays unless `replaces`, because Kafka also names none while
/// it cannot read one.
Status FillMissingStarts(const Target& target, const Positions& here, const Ends& ends,
                         bool replaces, SourceGroup& queue) {
  for (auto& [where, position] : queue.positions) {
    if (position.offset >= 0) continue;
    const auto present = here.find(where);
    if (present != here.end() && !(replaces && present->second.is_mirrored)) {
      position = present->second;
    } else {
      TRY_ASSIGN(position.offset, FirstJob(target, queue, where, ends.at(where)));
    }
  }
  return {};
}

/// A group that has moved here is ahead of the source, and has no members there.
Omission OwnOffsets(const SourceGroup& group, const Positions& own) {
  const auto behind = std::ranges::find_if(own, [&group](const auto& one) {
    return one.second.offset < OffsetIn(group.positions, one.first);
  });
  const auto& [where, position] = behind == own.end() ? *own.begin() : *behind;
  const int64_t at_source = OffsetIn(group.positions, where);
  std::string text =
      "group '" + group.name + "' keeps " +
      (position.offset < 0 ? "no offset" : "offset " + std::to_string(position.offset)) + " in " +
      NameOf(where) + "; the source has " + (at_source < 0 ? "none" : std::to_string(at_source));
  if (own.size() > 1) text += ", and " + std::to_string(own.size()) + " partitions differ";
  return {group.name, text, behind != own.end() || group.has_members};
}

/// It is named, because a client that commits an outdated epoch looks the same.
Omission RewoundOffset(const std::string& group, const TopicPartition& where,
                       const GroupPosition& position) {
  return {group,
          "group '" + group + "' goes back from offset " + std::to_string(position.lost_offset) +
              " to " + std::to_string(position.offset) + " in " + NameOf(where) +
              ": by the leader epoch of its commit, the source has lost the records that it read "
              "from there on",
          /*is_fault=*/false};
}

/// Without the setting, the jobs that die after the switch would leave no dead letter.
Status CheckKeepsDeadLetterTopic(const SourceGroup& queue,
                                 const Result<std::map<std::string, Error>>& refused) {
  const auto topic = queue.settings.find(server::kDeadLetterTopicKey);
  if (queue.positions.empty() || topic == queue.settings.end()) return {};
  const std::optional<std::string>& name = topic->second;
  if (!name) return {};
  if (refused.ok() && !refused->contains(topic->first)) return {};
  const Error& why = refused.ok() ? refused->at(topic->first) : refused.error();
  if (IsPassing(why.code)) return {};
  return Error{ErrorCode::kFailedPrecondition,
               "nothing was promoted: queue '" + queue.name +
                   "' would lose its dead-letter topic '" + *name + "' (" + why.message +
                   "). Mirror that topic too or create it here, and let this user alter the queue "
                   "and write to the topic; or reset " +
                   topic->first + " at the source"};
}

}  // namespace

SourceGroups ReadGroupsOfBoth(Source& source, const Target& target, const SourceCluster& cluster,
                              const NamePattern& names, bool stable) {
  SourceGroups all = ReadGroups(source, cluster, names, stable);
  const Result<GroupListView> here = target.client.ListGroups(target.timeout_ms);
  if (!here.ok()) all.unread.push_back({{}, here.error()});
  std::set<std::string> listed;
  for (const UnreadGroup& group : all.unread) {
    if (group.name.empty()) return all;
    listed.insert(group.name);
  }
  for (const SourceGroup& group : all.groups) listed.insert(group.name);
  for (const GroupEntry& entry : here->groups) {
    if (!names.Matches(entry.group) || !listed.insert(entry.group).second) continue;
    const Status added = AddUnlisted(source, target, cluster, {entry.group}, all.groups);
    if (!added.ok()) all.unread.push_back({entry.group, added.error()});
  }
  const Result<std::vector<SourceGroup>> queues = ReadConfiguredQueues(source, names, listed);
  if (queues.ok()) all.groups.insert(all.groups.end(), queues->begin(), queues->end());
  if (!queues.ok()) all.unread.push_back({{}, queues.error()});
  std::ranges::sort(all.groups, {}, &SourceGroup::name);
  return all;
}

/// A group that refuses this keeps its offsets, and status says so once they differ.
Status HandOverPositions(Source& source, const Target& target, const SourceCluster& demoted,
                         const NamePattern& names) {
  if (demoted.topics.empty()) return {};
  const SourceGroups read = ReadGroups(source, demoted, names, /*stable=*/false);
  for (const UnreadGroup& group : read.unread) {
    if (IsPassing(group.error.code)) return group.error;
  }
  for (const SourceGroup& group : read.groups) {
    const Status handed = HandOver(target, group);
    if (!handed.ok() && IsPassing(handed.error().code)) return OfGroup(group.name, handed.error());
  }
  return {};
}

/// Fails only in the last round, after which nobody would try again.
Status GroupCopy::CopySettings(const Target& target, SourceGroup queue, Round round,
                               std::vector<Omission>& omissions) {
  const auto omit = [&](const std::string& what, const Error& why) {
    omissions.push_back({.name = queue.name,
                         .text = "queue '" + queue.name + "' does not get the source's " + what +
                                 ": " + why.message,
                         .is_fault = !queue.positions.empty() && !IsPassing(why.code)});
  };
  if (queue.settings.empty()) {
    omit("settings",
         {ErrorCode::kPermissionDenied, "allow DescribeConfigs on the group at the source"});
    return {};
  }
  // The node does not describe a queue that has only settings, so they would be set in each round.
  if (queue.positions.empty()) {
    std::erase_if(queue.settings, [this](const auto& one) {
      const auto copied = settings_.find(one.first);
      return copied != settings_.end() && copied->second == one.second;
    });
    if (queue.settings.empty()) return {};
  }
  const auto refused = target.SetQueueSettings(queue);
  if (round == Round::kLast) TRY(CheckKeepsDeadLetterTopic(queue, refused));
  if (!refused.ok()) {
    omit("settings", refused.error());
    if (round != Round::kLast || !IsPassing(refused.error().code)) return {};
    return Error{refused.error().code, omissions.back().text};
  }
  for (const auto& [name, value] : queue.settings) {
    if (!refused->contains(name)) settings_[name] = value;
  }
  for (const auto& [name, why] : *refused) omit(name, why);
  return {};
}

Result<std::vector<Omission>> GroupCopy::Copy(const Target& target, SourceGroup group,
                                              const Ends& ends, Round round,
                                              const std::function<Status()>& may_write) {
  std::vector<Omission> omissions;
  if (group.is_queue && group.positions.empty()) {
    TRY(CopySettings(target, group, round, omissions));
    return omissions;
  }
  Result<Positions> read = target.PositionsOf(group);
  if (!read.ok()) return OfGroup(group.name, read.error());
  Positions& here = *read;
  for (Positions* positions : {&group.positions, &here})
    std::erase_if(*positions, [&ends](const auto& one) { return !ends.contains(one.first); });
  for (auto& [where, position] : here)
    position.is_mirrored |= position.offset == OffsetIn(agreed_, where);
  const bool has_new_rule =
      !settings_.empty() && StartRuleOf(settings_) != StartRuleOf(group.settings);
  TRY(FillMissingStarts(target, here, ends, round == Round::kLast || has_new_rule, group));

  PositionPlan plan = PlanPositions(group, here, /*renews=*/round != Round::kOrdinary);
  if (!plan.writes.empty() && may_write) {
    if (const Status may = may_write(); !may.ok()) return OfGroup(group.name, may.error());
  }
  const Status written = plan.writes.empty() ? Status() : target.SetPositions(group, plan.writes);
  const bool is_in_use = !written.ok() && written.error().code == ErrorCode::kFailedPrecondition;
  if (!written.ok() && !is_in_use) return OfGroup(group.name, written.error());
  for (const auto& [where, position] : plan.writes) {
    if (is_in_use && OffsetIn(here, where) != position.offset) plan.own[where] = here[where];
  }

  const auto rewound = std::ranges::find_if(group.positions, [&plan](const auto& one) {
    return one.second.lost_offset >= 0 && !plan.own.contains(one.first);
  });
  if (rewound != group.positions.end())
    omissions.push_back(RewoundOffset(group.name, rewound->first, rewound->second));
  if (!plan.own.empty()) {
    Omission& own = omissions.emplace_back(OwnOffsets(group, plan.own));
    if (is_in_use) own.text += " (" + written.error().message + ")";
    if (own.is_fault && round != Round::kLast) {
      own.text +=
          ". It no longer follows the source: delete it here to have it copied again, or at the "
          "source if it has moved";
    }
  }
  if (!group.is_queue || group.positions.empty() || is_in_use) return omissions;
  TRY(CopySettings(target, group, round, omissions));
  agreed_ = std::move(group.positions);
  return omissions;
}

}  // namespace jangada::client::mirror
