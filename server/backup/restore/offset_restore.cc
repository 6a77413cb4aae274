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

/// A consumer beyond the end would be reset, perhaps to the latest offset, and skip records.
void KeepWithinLogs(const RestorePoint& point, const TopicInfo& topic,
                    groups::TopicOffsets* offsets) {
  std::erase_if(offsets->partitions, [&topic](const auto& one) {
    return one.first < 0 || one.first >= std::ssize(topic.partitions);
  });
  for (auto& [number, committed] : offsets->partitions) {
    const GroupId group = topic.partitions[static_cast<size_t>(number)].group;
    const auto partition = point.partitions.find(group);
    if (partition == point.partitions.end()) continue;
    committed.offset = std::min(committed.offset, partition->second.backup->end_offset);
  }
}

void AddCommands(const RestorePoint& point, const TailDirectory::ConsumerGroup& group,
                 const groups::CommitCommand& blank, const groups::KeptGroup* present,
                 std::vector<groups::Command>* commands) {
  Result<groups::CommitCommand> former = DecodeOffsets(group);
  // The point names such a group among its faults, and the operator has chosen to skip those.
  if (!former.ok() || former->topics.empty()) return;
  if (present == nullptr && !group.owner().empty()) {
    commands->emplace_back(groups::SetOwner{group.name(), blank.at_ms, group.owner()});
  }
  for (auto& [name, offsets] : former->topics) {
    const std::shared_ptr<const TopicInfo> topic = FindTopic(point.image, name, offsets.topic_id);
    if (topic == nullptr || (present != nullptr && present->topics.contains(name))) continue;
    KeepWithinLogs(point, *topic, &offsets);
    groups::CommitCommand commit = blank;
    commit.group = group.name();
    commit.topics.emplace(name, std::move(offsets));
    commands->emplace_back(std::move(commit));
  }
}

}  // namespace

void RestoreOffsets(const RestorePoint& point, GroupId former, uint64_t metadata_version,
                    int64_t date_ms, groups::Coordinator& coordinator, Callback<Status> done) {
  const groups::CommitCommand blank{
      .group = {}, .at_ms = date_ms, .metadata_version = metadata_version, .topics = {}};
  std::vector<groups::Command> commands;
  if (const auto shard = point.offsets.find(former); shard != point.offsets.end()) {
    for (const auto& [name, group] : shard->second) {
      AddCommands(point, group, blank, coordinator.state().Find(name), &commands);
    }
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
