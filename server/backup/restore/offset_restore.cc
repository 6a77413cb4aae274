#include "server/backup/restore/offset_restore.h"

#include <algorithm>
#include <utility>

#include "base/gather.h"
#include "server/backup/offset_notes.h"

namespace jangada::server::backup {
namespace {

/// nullptr: the topic is gone.
std::shared_ptr<const TopicInfo> FindTopic(const ClusterMetadata& image, const std::string& name,
                                           const Uuid& id) {
  if (image.trash.contains(id)) return image.trash.at(id);
  std::shared_ptr<const TopicInfo> topic = image.FindTopic(name);
  return topic != nullptr && topic->id == id ? topic : nullptr;
}

/// nullptr: there is no such partition of records.
const PartitionBackup* FindBackup(const RestorePoint& point, const TopicInfo& topic,
                                  int32_t partition) {
  if (partition < 0 || partition >= std::ssize(topic.partitions)) return nullptr;
  const auto found = point.partitions.find(topic.partitions[static_cast<size_t>(partition)].group);
  return found == point.partitions.end() ? nullptr : found->second.backup.get();
}

const ConsumerGroups& GroupsOf(const std::map<GroupId, ConsumerGroups>& shards, GroupId shard) {
  static const ConsumerGroups kNone;
  const auto found = shards.find(shard);
  return found == shards.end() ? kNone : found->second;
}

/// The point names offsets that cannot be decoded among its faults, and the operator has chosen to
/// skip those.
groups::CommitCommand OffsetsIn(const ConsumerGroups& groups, const std::string& name) {
  const auto group = groups.find(name);
  if (group == groups.end()) return {};
  Result<groups::CommitCommand> offsets = DecodeOffsets(group->second);
  return offsets.ok() ? *std::move(offsets) : groups::CommitCommand();
}

/// A group that went back must not be left without an offset, or with one that has been deleted
/// since: it would be reset, perhaps to the latest offset, and skip records. A group that had not
/// reached the log's start even in `newest` still learns that it has missed records.
void KeepFromBeingReset(const RestorePoint& point, const TopicInfo& topic,
                        const groups::TopicOffsets& newest, groups::TopicOffsets* offsets) {
  if (offsets->topic_id != newest.topic_id) *offsets = {newest.topic_id, {}};
  for (const auto& [number, last] : newest.partitions) {
    const PartitionBackup* backup = FindBackup(point, topic, number);
    if (backup == nullptr) continue;
    const groups::OffsetRecord start{.offset = std::min(backup->log_start_offset, last.offset),
                                     .metadata = {},
                                     .commit_ms = last.commit_ms};
    groups::OffsetRecord& committed = offsets->partitions.try_emplace(number, start).first->second;
    if (committed.offset < start.offset) committed = start;
  }
}

/// A consumer beyond the end would be reset too.
void KeepWithinLogs(const RestorePoint& point, const TopicInfo& topic,
                    groups::TopicOffsets* offsets) {
  std::erase_if(offsets->partitions, [&topic](const auto& one) {
    return one.first < 0 || one.first >= std::ssize(topic.partitions);
  });
  for (auto& [number, committed] : offsets->partitions) {
    const PartitionBackup* backup = FindBackup(point, topic, number);
    if (backup != nullptr) committed.offset = std::min(committed.offset, backup->end_offset);
  }
}

void AddCommands(const std::string& owner, groups::CommitCommand former,
                 const groups::CommitCommand& blank, const groups::KeptGroup* present,
                 std::vector<groups::Command>* commands) {
  if (former.topics.empty()) return;
  if (present == nullptr && !owner.empty()) {
    commands->emplace_back(groups::SetOwner{former.group, blank.at_ms, owner});
  }
  for (auto& [name, offsets] : former.topics) {
    if (present != nullptr && present->topics.contains(name)) continue;
    groups::CommitCommand commit = blank;
    commit.group = former.group;
    commit.topics.emplace(name, std::move(offsets));
    commands->emplace_back(std::move(commit));
  }
}

}  // namespace

groups::CommitCommand OffsetsToRestore(const RestorePoint& point, GroupId shard,
                                       const std::string& name) {
  groups::CommitCommand offsets = OffsetsIn(GroupsOf(point.offsets, shard), name);
  const groups::CommitCommand newest = OffsetsIn(GroupsOf(point.newest_offsets, shard), name);
  for (const auto& [topic_name, committed] : newest.topics) {
    if (const auto topic = FindTopic(point.image, topic_name, committed.topic_id)) {
      KeepFromBeingReset(point, *topic, committed, &offsets.topics[topic_name]);
    }
  }
  for (auto& [topic_name, committed] : offsets.topics) {
    const auto topic = FindTopic(point.image, topic_name, committed.topic_id);
    topic == nullptr ? committed.partitions.clear() : KeepWithinLogs(point, *topic, &committed);
  }
  std::erase_if(offsets.topics, [](const auto& one) { return one.second.partitions.empty(); });
  offsets.group = name;
  return offsets;
}

void RestoreOffsets(const RestorePoint& point, GroupId former, uint64_t metadata_version,
                    int64_t date_ms, groups::Coordinator& coordinator, Callback<Status> done) {
  const groups::CommitCommand blank{
      .group = {}, .at_ms = date_ms, .metadata_version = metadata_version, .topics = {}};
  std::vector<groups::Command> commands;
  const auto add = [&](const std::string& name, const TailDirectory::ConsumerGroup& group) {
    AddCommands(group.owner(), OffsetsToRestore(point, former, name), blank,
                coordinator.state().Find(name), &commands);
  };
  const ConsumerGroups& resumed = GroupsOf(point.offsets, former);
  for (const auto& [name, group] : resumed) add(name, group);
  for (const auto& [name, group] : GroupsOf(point.newest_offsets, former)) {
    if (!resumed.contains(name)) add(name, group);
  }
  std::vector<Callback<Result<Proposed>>> replies = Gather<Result<Proposed>>(
      commands.size(), [done = std::move(done)](const std::vector<Result<Proposed>>& all) mutable {
        const auto failed = std::ranges::find(all, false, &Result<Proposed>::ok);
        done(failed == all.end() ? Status() : Status(failed->error()));
      });
  for (size_t i = 0; i < commands.size(); ++i) {
    coordinator.replica().Append(raft::EntryType::kCommand, groups::EncodeCommand(commands[i]), 0,
                                 std::move(replies[i]));
  }
}

}  // namespace jangada::server::backup
