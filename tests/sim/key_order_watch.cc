#include "tests/sim/key_order_watch.h"

#include <algorithm>
#include <iterator>

#include "server/cluster/queue_config.h"

namespace jangada::sim {
namespace {

/// By what the replica has applied. A trimmed job is finished too.
bool HasFinished(const server::Partition& replica, int64_t offset) {
  const server::PartitionState& state = replica.core().state();
  if (offset < state.log_start_offset()) return true;
  return std::ranges::any_of(state.queues().all(), [offset](const auto& one) {
    const server::queues::QueueState& queue = one.second;
    return offset < queue.next && queue.unfinished.Within({offset, offset + 1}).empty();
  });
}

}  // namespace

void KeyOrderWatch::Fail(const char* rule, int32_t partition, int64_t offset,
                         const std::string& what) {
  context_.judge.Fail(rule, "offset " + std::to_string(offset) + " of partition " +
                                std::to_string(partition) + " " + what);
}

GroupId KeyOrderWatch::GroupOf(int32_t partition) const {
  const auto topic = cluster_.Metadata()->FindTopic(context_.swarm.queues.jobs().name);
  const bool is_known = topic != nullptr && partition < std::ssize(topic->partitions);
  return is_known ? topic->partitions[static_cast<size_t>(partition)].group : GroupId();
}

const server::Partition* KeyOrderWatch::Replica(NodeId node, GroupId group) const {
  return cluster_.node(node).IsUp() ? cluster_.node(node).FindPartition(group) : nullptr;
}

bool KeyOrderWatch::IsFinishedAnywhere(int32_t partition, int64_t offset) const {
  return std::ranges::any_of(cluster_.ids(), [&, group = GroupOf(partition)](NodeId node) {
    const server::Partition* replica = Replica(node, group);
    return replica != nullptr && HasFinished(*replica, offset);
  });
}

void KeyOrderWatch::Learn(int32_t partition, const storage::Record& job) {
  const bool has_date =
      std::ranges::count(job.headers, server::kDeliverAtHeader, &RecordHeader::key) > 0;
  Partition& jobs = partitions_[partition];
  jobs.keys[job.offset] = has_date ? std::nullopt : job.key;
  if (job.key && !has_date) jobs.lines[*job.key].try_emplace(job.offset);
}

void KeyOrderWatch::JudgeOvertaking(int32_t partition, int64_t offset, int64_t arrival_us,
                                    const char* deed) {
  Partition& jobs = partitions_[partition];
  const std::optional<std::string>& key = jobs.keys[offset];
  if (!key) return;
  const auto& line = jobs.lines[*key];
  if (has_redriven_ && line.at(offset)) return;
  for (auto later = line.upper_bound(offset); later != line.end(); ++later) {
    if (later->second.value_or(INT64_MAX) >= arrival_us) continue;
    return Fail("key-overtaken", partition, offset,
                std::string(deed) + " after offset " + std::to_string(later->first) +
                    " of its key was delivered");
  }
}

void KeyOrderWatch::OnDelivered(int32_t partition, const std::vector<int64_t>& offsets,
                                int64_t arrival_us) {
  Partition& jobs = partitions_[partition];
  std::set<std::string> keys_of_answer;
  for (const int64_t offset : offsets) {
    const std::optional<std::string>& key = jobs.keys.at(offset);
    if (!key) continue;
    if (!keys_of_answer.insert(*key).second) {
      Fail("key-twice", partition, offset, "comes in one answer with another job of its key");
    }
    JudgeOvertaking(partition, offset, arrival_us, "is delivered");
    auto& line = jobs.lines[*key];
    const auto job = line.find(offset);
    if (!job->second) job->second = context_.world.now_us();
    if (job == line.begin()) continue;
    context_.reached.Count(Rare::kJobFollowedItsKey);
    const auto& [earlier, delivered_us] = *std::prev(job);
    if ((has_redriven_ && delivered_us) || IsFinishedAnywhere(partition, earlier)) continue;
    Fail("key-not-free", partition, offset,
         "is delivered before the end of offset " + std::to_string(earlier) + " is committed");
  }
}

void KeyOrderWatch::OnAccepted(int32_t partition, int64_t offset, int64_t arrival_us) {
  JudgeOvertaking(partition, offset, arrival_us, "is accepted");
}

/// A job that nobody has seen, since its producer got no answer, may have any key.
std::set<int64_t> KeyOrderWatch::BehindKeys(int32_t partition) const {
  const auto jobs = partitions_.find(partition);
  if (context_.swarm.queues.keys == 0 || jobs == partitions_.end()) return {};
  const GroupId group = GroupOf(partition);
  const std::optional<NodeId> node = cluster_.LeaderOf(group);
  const server::Partition* leader = node ? Replica(*node, group) : nullptr;
  if (leader == nullptr) return {};
  std::set<int64_t> behind;
  std::set<std::string> busy;
  bool are_all_busy = false;
  int64_t expected = 0;
  for (const auto& [offset, key] : jobs->second.keys) {
    for (; expected < offset; ++expected) are_all_busy |= !HasFinished(*leader, expected);
    ++expected;
    if (!key || HasFinished(*leader, offset)) continue;
    if (!busy.insert(*key).second || are_all_busy) behind.insert(offset);
  }
  return behind;
}

}  // namespace jangada::sim
