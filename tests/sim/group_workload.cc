#include "tests/sim/group_workload.h"

#include <algorithm>
#include <map>

#include "base/log.h"

namespace jangada::sim {

void GroupWorkload::Start(uint64_t* number) {
  const Swarm& swarm = context_.swarm;
  watch_.LearnTopics(*cluster_.Metadata());
  Random random = context_.world.Stream(0x67726f75'70);
  for (int group = 0; group < swarm.groups; ++group) {
    const bool is_static = random.Chance(1, 3);
    for (int i = 0; i < swarm.group_members; ++i) {
      members_.push_back(std::make_unique<GroupMember>(
          context_, watch_,
          GroupMember::Options{.group = "group-" + std::to_string(group),
                               .number = ++*number,
                               .is_static = is_static && random.Chance(2, 3),
                               .may_go = i > 0}));
      members_.back()->Start();
    }
  }
}

void GroupWorkload::Settle() {
  for (const auto& member : members_) member->Settle();
}

std::string GroupWorkload::WhyNotSettled() const {
  // Where the server assigns, a classic member whose part does not change keeps its generation.
  const bool has_one_generation = context_.swarm.group_protocols != GroupProtocols::kMixed;
  std::map<std::string, GroupMember::Part> groups;
  for (const auto& member : members_) {
    if (member->IsGone()) continue;
    const auto part = member->Reads();
    if (!part) return "a member has no part: " + member->Describe();
    const auto [group, is_first] = groups.try_emplace(member->group(), *part);
    if (is_first) continue;
    if (has_one_generation && part->generation != group->second.generation) {
      return "members go by different generations: " + member->Describe();
    }
    for (const server::TopicPartition& where : part->partitions) {
      if (!group->second.partitions.insert(where).second) {
        return "a partition has two readers: " + member->Describe();
      }
    }
  }
  for (const server::TopicPartition& where : PartitionsOf(context_.swarm.topics)) {
    const int64_t end = context_.committed_end(where);
    for (const auto& [id, group] : groups) {
      const std::string what = where.topic + "/" + std::to_string(where.partition);
      if (!group.partitions.contains(where)) return "nobody in " + id + " reads " + what;
      const int64_t committed = watch_.Committed(id, context_.recorder.KeyOf(where));
      if (committed < end) {
        return id + " has committed " + std::to_string(committed) + " of " + std::to_string(end) +
               " in " + what;
      }
    }
  }
  return "";
}

void GroupWorkload::AddProgressCounters(std::vector<ProgressCounter>* counters) const {
  const std::vector<server::TopicPartition> partitions = PartitionsOf(context_.swarm.topics);
  const auto needs = [partitions](const server::TopicPartition& where) {
    return where.topic == server::kGroupsTopic || std::ranges::count(partitions, where) > 0;
  };
  for (int i = 0; i < context_.swarm.groups; ++i) {
    const std::string group = "group-" + std::to_string(i);
    const auto committed = [this, partitions, group] {
      int64_t sum = 0;
      for (const server::TopicPartition& where : partitions) {
        sum += watch_.Committed(group, context_.recorder.KeyOf(where));
      }
      return sum;
    };
    counters->push_back({"the consumer group " + group, needs, committed});
  }
}

void GroupWorkload::LogMembers() const {
  for (const auto& member : members_) log::Warn("==== {}", member->Describe());
}

void GroupWorkload::Finish() {
  for (const auto& member : members_) member->Finish();
}

}  // namespace jangada::sim
