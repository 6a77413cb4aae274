#include "server/cluster/inspection.h"

#include <algorithm>
#include <atomic>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

namespace jangada::server {
namespace {

/// No topic's name contains a slash.
constexpr std::string_view kTrashPrefix = "trash/";

std::shared_ptr<const TopicInfo> FindInspectedTopic(const ClusterMetadata& metadata,
                                                    const std::string& name) {
  if (!name.starts_with(kTrashPrefix)) return metadata.FindTopic(name);
  const std::optional<Uuid> id = Uuid::Parse(std::string_view(name).substr(kTrashPrefix.size()));
  return id && metadata.trash.contains(*id) ? metadata.trash.at(*id) : nullptr;
}

struct Inspections {
  Inspector inspect;
  std::vector<TopicPartition> names;
  std::vector<Result<PartitionView>> answers;
  Callback<std::vector<Result<PartitionView>>> done;
  std::atomic<size_t> asked = 0;
  std::atomic<size_t> answered = 0;
};

/// Asks the next questions, one after the other. Whichever comes second, the answer or the return
/// of the call, continues: answers that come at once must not deepen the stack.
void InspectNext(const std::shared_ptr<Inspections>& all) {
  for (size_t i = all->asked++; i < all->names.size(); i = all->asked++) {
    const auto one_has_ended = std::make_shared<std::atomic<bool>>(false);
    all->inspect(all->names[i], [all, i, one_has_ended](Result<PartitionView> answer) {
      all->answers[i] = std::move(answer);
      if (++all->answered == all->names.size()) return all->done(std::move(all->answers));
      if (one_has_ended->exchange(true)) InspectNext(all);
    });
    if (!one_has_ended->exchange(true)) return;
  }
}

}  // namespace

uint64_t FurthestIndex(const PartitionView& partition) {
  uint64_t furthest = 0;
  for (const ReplicaView& replica : partition.replicas) {
    furthest = std::max(furthest, replica.match_index);
  }
  return furthest;
}

bool HasReached(const PartitionView& partition, const ReplicaView& replica, uint64_t goal) {
  return replica.live && replica.match_index >= std::min(goal, FurthestIndex(partition));
}

TopicPartition InspectedName(const TopicInfo& topic, int32_t partition) {
  if (!topic.deleted_at_ms) return {.topic = topic.name, .partition = partition};
  return {.topic = std::string(kTrashPrefix) + topic.id.ToString(), .partition = partition};
}

const PartitionInfo* FindInspected(const ClusterMetadata& metadata, const TopicPartition& name) {
  const std::shared_ptr<const TopicInfo> topic = FindInspectedTopic(metadata, name.topic);
  if (topic == nullptr || name.partition < 0 || name.partition >= std::ssize(topic->partitions)) {
    return nullptr;
  }
  return &topic->partitions[static_cast<size_t>(name.partition)];
}

bool WasPurged(const TopicPartition& name, const Error& error) {
  return name.topic.starts_with(kTrashPrefix) && error.code == ErrorCode::kUnknownTopic;
}

void InspectAll(Inspector inspect, std::vector<TopicPartition> names,
                Callback<std::vector<Result<PartitionView>>> done) {
  if (names.empty()) return done(std::vector<Result<PartitionView>>());
  const auto all = std::make_shared<Inspections>();
  all->inspect = std::move(inspect);
  all->answers.assign(names.size(), PartitionView());
  all->names = std::move(names);
  all->done = std::move(done);
  for (size_t i = 0; i < kInspectionsAtOnce; ++i) InspectNext(all);
}

}  // namespace jangada::server
