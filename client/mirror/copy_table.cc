#include "client/mirror/copy_table.h"

#include <utility>

#include "client/mirror/clock.h"

namespace jangada::client::mirror {

void CopyTable::Update(const SourceCluster& cluster,
                       const std::map<std::string, FollowedTopic>& topics,
                       const std::map<std::string, std::vector<std::string>>& nodes,
                       std::map<std::string, Uncopied> uncopied) {
  const std::lock_guard lock(mutex_);
  brokers_ = cluster.brokers;
  uncopied_ = std::move(uncopied);
  std::erase_if(slots_, [&topics](const auto& slot) {
    const auto topic = topics.find(slot.first.topic);
    return topic == topics.end() || topic->second.mirror_id != slot.second.topic.mirror_id ||
           topic->second.source_id != slot.second.topic.source_id ||
           topic->second.generation != slot.second.topic.generation;
  });
  std::map<int32_t, int> led;  // by broker, so far
  for (const SourcePlace& place : PlacesOf(cluster)) {
    const auto topic = topics.find(place.where.topic);
    const auto here = nodes.find(place.where.topic);
    if (topic == topics.end() || here == nodes.end() ||
        place.where.partition >= std::ssize(here->second))
      continue;
    Slot& slot = slots_[place.where];
    if (slot.partition.copy == nullptr) {
      const auto from = from_.find(place.where);
      slot.partition.copy = std::make_shared<PartitionCopy>(place.where, topic->second,
                                                            from == from_.end() ? 0 : from->second);
      slot.worked_us = SteadyUs();
    }
    slot.partition.leader = place.leader;
    slot.partition.node = here->second[static_cast<size_t>(place.where.partition)];
    slot.topic = topic->second;
    slot.lane = led[place.leader.broker]++ % kLanesPerBroker;
  }
}

std::map<int32_t, HostPort> CopyTable::brokers() const {
  const std::lock_guard lock(mutex_);
  return brokers_;
}

std::vector<TakenPartition> CopyTable::Take(int32_t broker, int lane) {
  const std::lock_guard lock(mutex_);
  const int64_t now_us = SteadyUs();
  std::vector<TakenPartition> taken;
  for (auto& [where, slot] : slots_) {
    const SourceLeader leader = slot.partition.leader;
    if (slot.is_taken || leader.broker != broker || slot.lane != lane) continue;
    PartitionCopy& copy = *slot.partition.copy;
    if (std::exchange(slot.compared_at, leader) != leader) {
      copy.OnLeaderChanged();
      slot.progress = copy.progress();
    }
    if (!copy.IsDue(now_us)) continue;
    copy.Update(slot.topic, slot.offsets_us);
    slot.is_taken = true;
    taken.push_back(slot.partition);
  }
  return taken;
}

void CopyTable::GiveBack(const std::vector<TakenPartition>& taken) {
  const std::lock_guard lock(mutex_);
  const int64_t now_us = SteadyUs();
  for (const TakenPartition& one : taken) {
    const auto found = slots_.find(one.copy->where());
    if (found == slots_.end() || found->second.partition.copy != one.copy) continue;
    Slot& slot = found->second;
    slot.is_taken = false;
    slot.progress = one.copy->progress();
    if (slot.progress.failure.empty()) slot.worked_us = now_us;
  }
}

std::vector<PartitionNews> CopyTable::News() const {
  const std::lock_guard lock(mutex_);
  const int64_t now_us = SteadyUs();
  std::vector<PartitionNews> news;
  news.reserve(slots_.size());
  for (const auto& [where, slot] : slots_)
    news.push_back(
        {where, slot.topic.mirror_id, slot.progress, now_us - slot.worked_us, slot.offsets_us});
  return news;
}

bool CopyTable::HasReached(const SourcePlace& end) const {
  const std::lock_guard lock(mutex_);
  if (const auto slot = slots_.find(end.where); slot != slots_.end()) {
    return slot->second.topic.source_id == end.topic_id && slot->second.compared_at == end.leader &&
           slot->second.progress.end_offset >= end.offset;
  }
  const auto why = uncopied_.find(end.where.topic);
  return why != uncopied_.end() && (why->second == Uncopied::kOwnedHere || end.offset == 0);
}

bool CopyTable::IsCopied(const SourcePlace& place) const {
  const std::lock_guard lock(mutex_);
  const auto slot = slots_.find(place.where);
  return slot != slots_.end() && slot->second.topic.source_id == place.topic_id;
}

std::optional<std::string> CopyTable::AnyHidden() const {
  const std::lock_guard lock(mutex_);
  for (const auto& [topic, why] : uncopied_) {
    if (why == Uncopied::kHidden) return topic;
  }
  return std::nullopt;
}

void CopyTable::OnOffsetsCopied(const std::map<TopicPartition, int64_t>& ends, int64_t read_us) {
  const std::lock_guard lock(mutex_);
  for (const auto& [where, end] : ends) {
    const auto slot = slots_.find(where);
    if (slot != slots_.end() && slot->second.progress.end_offset >= end)
      slot->second.offsets_us = read_us;
  }
}

}  // namespace jangada::client::mirror
