#include "server/groups/staged_offsets.h"

#include <algorithm>
#include <limits>

namespace jangada::server::groups {
namespace {

constexpr size_t kStagedOverhead = 256;  // of its nodes in two maps, about

template <class Line>
size_t PlaceOf(const Line& line, int64_t producer_id) {
  const auto found =
      std::ranges::find_if(line, [&](const auto& one) { return one.producer_id == producer_id; });
  return static_cast<size_t>(found - line.begin());
}

}  // namespace

size_t StagedOffsets::SizeOf(const Where& where, const Staged& staged) {
  return kStagedOverhead + where.first.size() + where.second.topic.size() +
         staged.offset.metadata.size();
}

void StagedOffsets::Index(const Where& where, const Staged& staged) {
  by_producer_[staged.producer_id].insert(where);
  bytes_ += SizeOf(where, staged);
}

const StagedOffsets::Line* StagedOffsets::Find(const Where& where) const {
  const auto group = groups_.find(where.first);
  if (group == groups_.end()) return nullptr;
  const auto line = group->second.find(where.second);
  return line == group->second.end() ? nullptr : &line->second;
}

void StagedOffsets::Erase(const Where& where, size_t first, size_t last) {
  const auto group = groups_.find(where.first);
  Line& line = group->second.at(where.second);
  for (size_t i = first; i < last; ++i) {
    bytes_ -= SizeOf(where, line[i]);
    const auto producer = by_producer_.find(line[i].producer_id);
    producer->second.erase(where);
    if (producer->second.empty()) by_producer_.erase(producer);
  }
  line.erase(line.begin() + static_cast<std::ptrdiff_t>(first),
             line.begin() + static_cast<std::ptrdiff_t>(last));
  if (line.empty()) group->second.erase(where.second);
  if (group->second.empty()) groups_.erase(group);
}

void StagedOffsets::EraseReplaced(const CommitCommand& commit) {
  const auto group = groups_.find(commit.group);
  if (group == groups_.end()) return;
  std::vector<Where> replaced;
  for (const auto& [name, topic] : commit.topics) {
    // All offsets that are staged under one name are of one topic, so the first tells.
    auto line = group->second.lower_bound({name, std::numeric_limits<int32_t>::min()});
    for (; line != group->second.end() && line->first.topic == name; ++line) {
      if (line->second.back().topic_id == topic.topic_id) break;
      replaced.emplace_back(commit.group, line->first);
    }
  }
  for (const Where& where : replaced) Erase(where, 0, Find(where)->size());
}

void StagedOffsets::Stage(const StageCommand& command) {
  EraseReplaced(command.commit);
  for (const auto& [name, topic] : command.commit.topics) {
    for (const auto& [partition, offset] : topic.partitions) {
      const Where where(command.commit.group, Place{name, partition});
      if (const Line* line = Find(where)) {
        const size_t before = PlaceOf(*line, command.producer_id);
        if (before < line->size()) Erase(where, before, before + 1);
      }
      Line& line = groups_[where.first][where.second];
      line.push_back({command.producer_id, topic.topic_id, offset});
      Index(where, line.back());
    }
  }
}

std::vector<CommitCommand> StagedOffsets::End(int64_t producer_id, bool commit) {
  std::vector<CommitCommand> commits;
  const auto staged = by_producer_.find(producer_id);
  if (staged == by_producer_.end()) return commits;
  for (const Where& where : std::set(staged->second)) {
    const Line& line = *Find(where);
    const size_t place = PlaceOf(line, producer_id);
    if (commit) {
      if (commits.empty() || commits.back().group != where.first) {
        commits.emplace_back().group = where.first;
      }
      commits.back().at_ms = std::max(commits.back().at_ms, line[place].offset.commit_ms);
      TopicOffsets& topic = commits.back().topics[where.second.topic];
      topic.topic_id = line[place].topic_id;
      topic.partitions[where.second.partition] = line[place].offset;
    }
    Erase(where, commit ? 0 : place, place + 1);
  }
  return commits;
}

void StagedOffsets::Supersede(const std::string& group, const TopicPartition& where) {
  if (!Has(group)) return;
  const Where key(group, Place{where.topic, where.partition});
  if (const Line* line = Find(key)) Erase(key, 0, line->size());
}

void StagedOffsets::EraseGroup(const std::string& group) {
  for (const TopicPartition& where : PartitionsOf(group)) Supersede(group, where);
}

bool StagedOffsets::Has(const std::string& group, const TopicPartition& where,
                        const Uuid& topic_id) const {
  if (!Has(group)) return false;
  const Line* line = Find({group, Place{where.topic, where.partition}});
  return line != nullptr && line->back().topic_id == topic_id;
}

std::vector<TopicPartition> StagedOffsets::PartitionsOf(const std::string& group) const {
  std::vector<TopicPartition> partitions;
  const auto found = groups_.find(group);
  if (found == groups_.end()) return partitions;
  for (const auto& [place, line] : found->second) {
    partitions.push_back({place.topic, place.partition});
  }
  return partitions;
}

std::map<std::string, size_t> StagedOffsets::BytesByGroup() const {
  std::map<std::string, size_t> by_group;
  for (const auto& [group, places] : groups_) {
    size_t& bytes = by_group[group];
    for (const auto& [place, line] : places) {
      for (const Staged& staged : line) bytes += SizeOf({group, place}, staged);
    }
  }
  return by_group;
}

void StagedOffsets::EncodeTo(fields::Writer* out) const { (*out)(groups_); }

void StagedOffsets::DecodeFrom(fields::Reader* in) {
  *this = {};
  (*in)(groups_);
  for (const auto& [group, lines] : groups_) {
    if (lines.empty()) in->Fail();
    for (const auto& [place, line] : lines) {
      if (line.empty()) in->Fail();
      const Where where(group, place);
      for (const Staged& staged : line) {
        if (by_producer_[staged.producer_id].contains(where)) in->Fail();
        Index(where, staged);
      }
    }
  }
}

}  // namespace jangada::server::groups
