#include "tests/sim/group_watch.h"

#include <algorithm>
#include <sstream>
#include <utility>
#include <variant>

#include "tests/sim/swarm.h"

namespace jangada::sim {

using history::GroupEvent;
using Kind = GroupEvent::Kind;
namespace groups = server::groups;

std::string CommitNote::Encode() const {
  return std::to_string(process) + " " + std::to_string(number) + " " + std::to_string(generation);
}

CommitNote CommitNote::Decode(const std::string& note) {
  CommitNote decoded;
  std::istringstream in(note);
  in >> decoded.process >> decoded.number >> decoded.generation;
  return decoded;
}

void GroupWatch::Add(const GroupEvent& event) {
  world_.Mix(static_cast<uint64_t>(event.process) << 8 | static_cast<uint64_t>(event.kind));
  checker_.Take(event);
  JudgeWhatIsNew();
}

void GroupWatch::JudgeWhatIsNew() {
  if (checker_.found().empty()) return;
  judge_.Fail(checker_.found().front().name, checker_.found().front().what);
}

void GroupWatch::LearnTopics(const server::ClusterMetadata& metadata) {
  for (const auto& [name, topic] : metadata.topics) {
    ids_[name] = topic->id;
    names_[topic->id] = name;
  }
}

bool GroupWatch::Group::Counts(const Holder& holder) const {
  const auto rebalanced = statics.find(holder.member_id);
  const bool is_left_behind = rebalanced != statics.end() && holder.generation < rebalanced->second;
  return members.contains(holder.member_id) && !is_left_behind;
}

void GroupWatch::OnHolds(const std::string& group, int64_t process, const Holder& holder) {
  Group& known = groups_[group];
  known.holders.erase(process);
  if (holder.keys.empty()) return;
  for (const auto& [other_process, other] : known.holders) {
    const auto both = std::ranges::find_first_of(holder.keys, other.keys);
    if (both == holder.keys.end() || !known.Counts(holder) || !known.Counts(other)) continue;
    judge_.Fail("two-owners", "group " + group + " key " + std::to_string(*both) + ": " +
                                  holder.member_id + " is given what " + other.member_id +
                                  " still reads");
  }
  known.holders[process] = holder;
}

void GroupWatch::OnChange(const groups::ChangeConsumerGroup& change) {
  Group& group = groups_[change.group];
  reached_.Count(Rare::kConsumerGroupChanged);
  if (std::exchange(group.is_classic, false) && !group.members.empty()) {
    reached_.Count(Rare::kGroupConverted);
  }
  if (change.replaces) group.members.clear();
  for (const auto& [id, member] : change.members) {
    group.members.erase(id);
    if (member) group.members.insert(id);
  }
}

void GroupWatch::OnCommand(const groups::Command& command) {
  if (const auto* change = std::get_if<groups::ChangeConsumerGroup>(&command)) {
    return OnChange(*change);
  }
  if (const auto* both = std::get_if<groups::SetGroupAndTopics>(&command)) {
    return OnCommand(both->set);
  }
  if (const auto* set = std::get_if<groups::SetGroup>(&command)) {
    if (set->group == kPipelineGroup) return;          // TransactionWatch judges its offsets
    if (set->group.starts_with(kProbePrefix)) return;  // probes record no history
    if (!set->record.members.empty()) reached_.Count(Rare::kGroupRebalanced);
    Group& group = groups_[set->group];
    const bool was_classic = std::exchange(group.is_classic, true);
    if (!was_classic) reached_.Count(Rare::kGroupConvertedBack);
    const int32_t before = std::exchange(group.generation, set->record.generation);
    const bool has_rebalanced = was_classic && group.generation > before;
    group.members.clear();
    for (const auto& member : set->record.members) {
      group.members.insert(member.member_id);
      if (has_rebalanced && member.instance_id) group.statics[member.member_id] = group.generation;
    }
    GroupEvent event;
    event.kind = Kind::kBootstrapped;
    event.group = set->group;
    event.generation = set->record.generation;
    return Add(event);
  }
  const auto* commit = std::get_if<groups::CommitCommand>(&command);
  if (commit == nullptr || commit->group.starts_with(kProbePrefix)) return;
  GroupEvent event;
  event.kind = Kind::kLogged;
  event.group = commit->group;
  for (const auto& [topic, offsets] : commit->topics) {
    for (const auto& [partition, offset] : offsets.partitions) {
      const CommitNote note = CommitNote::Decode(offset.metadata);
      event.process = note.process;
      event.number = note.number;
      event.generation = note.generation;
      event.offsets[recorder_.KeyOf({topic, partition})] = offset.offset;
    }
  }
  Add(event);
}

void GroupWatch::End(const std::map<history::Key, history::Offset>& ends,
                     const std::map<history::Key, history::Offset>& starts) {
  checker_.End(ends, starts);
  JudgeWhatIsNew();
}

}  // namespace jangada::sim
