#include "tests/sim/bucket/restored_state.h"

#include <algorithm>
#include <map>
#include <string>
#include <utility>

#include "server/broker/group_broker.h"
#include "server/cluster/queue_set.h"
#include "server/partition/visible_batches.h"
#include "tests/sim/bucket/point_transactions.h"
#include "tests/sim/routes.h"

namespace jangada::sim {
namespace {

namespace queues = server::queues;

/// One partition of a topic that is not in the trash.
class RestoredPartition {
 public:
  RestoredPartition(const Restored& restored, const server::TopicInfo& topic, int32_t partition)
      : restored_(restored),
        topic_(topic),
        where_{topic.name, partition},
        former_(topic.partitions[static_cast<size_t>(partition)].group) {}

  Status Judge() {
    if (restored_.point.partitions.at(former_).last_piece_ms > 0) {
      restored_.cluster.reached().Count(Rare::kTailsReplayed);
    }
    if (backup_.FirstDroppedInChunks())
      restored_.cluster.reached().Count(Rare::kIndexCutForRestore);
    TRY(Read());
    TRY(JudgeRecords());
    TRY(JudgeSearch());
    TRY(JudgeQueue());
    return Write();
  }

 private:
  Error Wrong(int64_t offset, const std::string& what) const {
    return {ErrorCode::kInternal, where_.topic + "/" + std::to_string(where_.partition) +
                                      " (group " + std::to_string(former_.value()) + ", " +
                                      std::to_string(start_) + " to " + std::to_string(end_) +
                                      "): offset " + std::to_string(offset) + " " + what};
  }
  Result<server::ListedOffset> List(int64_t which) {
    return restored_.director.Insist<server::ListedOffset>(
        [where = where_, which](SimNode& node, auto reply) {
          node.broker().ListOffset(where, which, std::move(reply));
        },
        group_);
  }
  /// Retention goes on in the new cluster.
  Status FindStart() {
    TRY_ASSIGN(const server::ListedOffset start, List(server::kEarliestOffset));
    const bool retains =
        topic_.configs.contains("retention.ms") || topic_.configs.contains("retention.bytes");
    if (start.offset < start_ || (start.offset > start_ && !retains)) {
      return Wrong(start.offset, "is where it starts");
    }
    start_ = start.offset;
    return {};
  }
  bool IsOwed(int64_t offset) const { return IsRestoredAsCommitted(log_, backup_, offset); }

  Status Read();
  Status JudgeRecords();
  Status JudgeSearch();
  Status JudgeQueue();
  Status Write();

  const Restored& restored_;
  const server::TopicInfo& topic_;  // of the image
  const server::TopicPartition where_;
  const GroupId former_;
  const server::RestoreState restore_ =
      restored_.cluster.Metadata()->backup->restore.value_or(server::RestoreState());
  const GroupId group_{former_.value() + restore_.group_shift};
  const server::PartitionBackup& backup_ = *restored_.point.partitions.at(former_).backup;
  const CompactedLog& log_ = restored_.original.Of(former_).log;
  const int64_t end_ = backup_.end_offset;
  int64_t start_ = backup_.log_start_offset;
  std::map<int64_t, storage::Record> shown_;  // to a reader of committed records
};

Status RestoredPartition::Read() {
  TRY(FindStart());
  for (int64_t offset = start_; offset < end_;) {
    const server::FetchRequest request{.where = where_, .offset = offset, .read_committed = true};
    const auto fetch = [request](SimNode& node, Callback<Result<server::FetchResult>> reply) {
      node.broker().Fetch(request, [reply = std::move(reply)](auto fetched) mutable {
        const bool is_gone = !fetched.ok() && fetched.error().code == ErrorCode::kOffsetOutOfRange;
        reply(is_gone ? Result<server::FetchResult>(server::FetchResult()) : std::move(fetched));
      });
    };
    TRY_ASSIGN(const auto fetched, restored_.director.Insist<server::FetchResult>(fetch, group_));
    const server::FetchResult visible = server::WithoutHiddenBatches(fetched, offset);
    for (const server::FetchedBatch& batch : visible.batches) {
      TRY_ASSIGN(const auto records, storage::DecodeRecords(batch.bytes.view(), batch.base_offset));
      for (const storage::Record& record : records) shown_[record.offset] = record;
    }
    if (fetched.batches.empty()) TRY(FindStart());
    if (fetched.batches.empty() && start_ <= offset) break;
    offset = std::max(start_, visible.next_offset);
  }
  TRY(FindStart());
  std::erase_if(shown_,
                [this](const auto& one) { return one.first < start_ || one.first >= end_; });
  return {};
}

Status RestoredPartition::JudgeRecords() {
  const bool is_complete = restored_.point.partitions.at(former_).complete_ms > 0;
  std::map<std::string, int64_t> newer;  // by key, the last record that is owed or shown
  for (int64_t offset = end_ - 1; offset >= start_; --offset) {
    const storage::Record& written = log_.At(offset);
    const auto shown = shown_.find(offset);
    const bool is_shown = shown != shown_.end();
    if (is_shown && shown->second != written) return Wrong(offset, "holds another record");
    if (is_shown && !log_.IsCommitted(offset)) return Wrong(offset, "was never committed");
    // A commit that the watermark has passed by force may have its marker beyond the end.
    const bool may_be_shown =
        IsOwed(offset) ||
        (restored_.point.transactions.watermark.forced_ms > 0 && log_.MarkerOf(offset) >= end_);
    if (is_shown && !may_be_shown) return Wrong(offset, "belongs to a transaction that is dropped");
    if (!is_shown && !IsOwed(offset)) continue;
    if (!topic_.compacts) {
      if (!is_shown) return Wrong(offset, "is lost");
      continue;
    }
    const auto [last, is_last] = newer.try_emplace(written.key.value_or(""), offset);
    // Before its upload is complete, a cleaned log lacks what later records have superseded.
    if (is_last && !is_shown && written.value && is_complete) return Wrong(offset, "is lost");
    if (is_shown && written.value && !shown_.contains(last->second)) {
      return Wrong(offset, "returns without offset " + std::to_string(last->second));
    }
  }
  return {};
}

Status RestoredPartition::JudgeSearch() {
  if (shown_.empty() || topic_.compacts) return {};
  const auto& [offset, record] = *std::next(shown_.begin(), std::ssize(shown_) / 2);
  TRY_ASSIGN(const server::ListedOffset found, List(record.timestamp_ms));
  TRY_ASSIGN(const server::ListedOffset newest, List(server::kMaxTimestampOffset));
  TRY(FindStart());
  if (start_ > offset) return {};
  if (found.offset < 0 || found.offset > offset) return Wrong(offset, "is not found by its time");
  if (newest.timestamp_ms < record.timestamp_ms) return Wrong(offset, "is later than the latest");
  return {};
}

/// No worker runs, so only jobs that were dying may have been finished since.
Status RestoredPartition::JudgeQueue() {
  const auto queue = server::FindQueue(restored_.point.image, kSimQueue);
  if (queue == nullptr || !queue->topics.contains(server::KeyOf(topic_))) return {};
  const uint64_t id = queue->topics.at(server::KeyOf(topic_)).id;
  queues::QueueState now;
  TRY(restored_.director.Await([&] {
    const std::optional<NodeId> leader = restored_.cluster.LeaderOf(group_);
    if (!leader) return "a queue's partition has no leader";
    const auto& open =
        restored_.cluster.node(*leader).FindPartition(group_)->core().state().queues().all();
    if (!open.contains(restore_.QueueIdOf(id))) return "a queue is not opened";
    now = open.at(restore_.QueueIdOf(id));
    return "";
  }));
  const queues::QueueStates former = backup_.DecodeQueues().value();
  const queues::QueueState then =
      former.all().contains(id) ? former.all().at(id) : queues::QueueState();
  for (int64_t offset = start_; offset < end_; ++offset) {
    const auto before = then.unfinished.Within({offset, offset + 1});
    if (!before.empty() &&
        before.front().value.dead_letter_reason != queues::DeadLetterReason::kNone)
      continue;
    const bool was_finished = offset < then.next && before.empty();
    const bool is_finished =
        offset < now.next && now.unfinished.Within({offset, offset + 1}).empty();
    if (is_finished == was_finished) continue;
    return Wrong(offset, is_finished ? "is a job that is skipped" : "is a finished job again");
  }
  return {};
}

Status RestoredPartition::Write() {
  storage::BatchBuilder builder;
  builder.Add({.timestamp_ms = NodeClock::kEpochMs + (restored_.cluster.world().now_us() / kMs),
               .key = "restored",
               .value = "yes"});
  const server::ProduceRequest request{.where = where_, .batch = builder.Build().value()};
  const auto produce = [request](SimNode& node, Callback<Result<server::ProduceResult>> reply) {
    node.broker().Produce(request, std::move(reply));
  };
  TRY_ASSIGN(const auto stored, restored_.director.Insist<server::ProduceResult>(produce, group_));
  return stored.base_offset < end_ ? Wrong(stored.base_offset, "is given again") : Status();
}

Status JudgeOffset(const Restored& restored, const BackupModel::Position& position,
                   int64_t committed) {
  const auto& [group, topic_id, partition] = position;
  for (const auto& [name, topic] : restored.point.image.topics) {
    if (topic->id != topic_id || partition >= std::ssize(topic->partitions)) continue;
    const server::FetchOffsets request{group, std::vector{server::TopicPartition{name, partition}}};
    const auto fetch = [request](SimNode& node, Callback<Result<int64_t>> reply) {
      node.broker().groups().Fetch(
          request, [reply = std::move(reply)](const server::FetchedOffsets& fetched) mutable {
            const Status status = StatusOf(fetched.error);
            status.ok() ? reply(fetched.offsets.at(0).offset) : reply(status.error());
          });
    };
    TRY_ASSIGN(const int64_t told, restored.director.Insist<int64_t>(fetch));
    const GroupId former = topic->partitions[static_cast<size_t>(partition)].group;
    const server::PartitionBackup& backup = *restored.point.partitions.at(former).backup;
    // It may pass over deleted records only.
    const int64_t least = std::min(committed, backup.end_offset);
    if (told >= least && told <= std::max(least, backup.log_start_offset)) break;
    return Error{ErrorCode::kInternal, group + " is at offset " + std::to_string(told) + " of " +
                                           name + ", and was at " + std::to_string(committed)};
  }
  return {};
}

}  // namespace

Status JudgeRestoredState(const Restored& restored) {
  for (const auto& [shard, groups] : restored.point.offsets) {
    for (const auto& [position, offset] : PointWatch::PositionsIn(groups)) {
      TRY(JudgeOffset(restored, position, offset));
    }
  }
  for (const auto& [name, topic] : restored.point.image.topics) {
    if (topic->kind != server::TopicKind::kRecords) continue;
    for (const server::PartitionInfo& partition : topic->partitions) {
      TRY(RestoredPartition(restored, *topic, partition.partition).Judge());
    }
  }
  TRY_ASSIGN(const auto producer,
             restored.director.Insist<server::ProducerIdentity>(
                 [](SimNode& node, auto reply) { node.broker().InitProducer(std::move(reply)); }));
  if (!restored.original.HasSeenProducer(producer.producer_id)) return {};
  return Error{ErrorCode::kInternal, "a producer gets an id that the original had given"};
}

}  // namespace jangada::sim
