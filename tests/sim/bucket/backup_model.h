// BackupModel: what a backup is held against: every partition's committed records, and when its
// records were acknowledged and its positions taken. It follows the committed entries, and judges
// the decisions about chunks among them:
//
//   chunk-missing          an index names a chunk that the bucket lacks, or the sweep takes one
//   chunk-wrong            a chunk cannot be read, overlaps the one before, or has a wrong term;
//                          its records are judged as compacted_log.h says
//   trimmed-before-upload  records leave the disks that no chunk holds
//   horizon-passes-chunks  tombstones may go before the bucket has them
//   retention-too-early    records in the bucket are deleted that both limits keep
//
// One thread.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "server/bucket/chunk.h"
#include "server/groups/coordinator_state.h"
#include "storage/record_batch/marker.h"
#include "tests/sim/bucket/sim_bucket.h"
#include "tests/sim/clients.h"
#include "tests/sim/cluster.h"
#include "tests/sim/compacted_log.h"
#include "tests/sim/nemesis.h"

namespace jangada::sim {

/// Dates are by the true time.
struct PartitionModel {
  GroupId group;
  Uuid topic_id;
  int32_t partition = 0;
  CompactedLog log;
  server::bucket::BucketState chunks;
  std::map<int64_t, raft::Term> terms;              // by the first offset that each wrote
  std::map<int64_t, int64_t> acknowledged;          // the leader's high watermark at some dates
  std::map<int64_t, storage::CommitStamp> commits;  // by the first offset of each transaction
  std::map<std::string, int64_t> queue_states;      // encoded, and when each was first committed
  std::map<int64_t, int64_t> bytes_before;          // of all entries, at the offsets of batches
  int64_t bytes = 0;
  std::map<std::string, int64_t> first_offsets;  // of all chunks that have joined an index

  raft::Term TermOf(int64_t offset) const { return std::prev(terms.upper_bound(offset))->second; }
  int64_t AcknowledgedBefore(int64_t date_ms) const;
  int64_t local_start() const { return std::max(chunks.local_start(), log.points().log_start); }
};

class BackupModel {
 public:
  /// A consumer group, a topic's id, and a partition.
  using Position = std::tuple<std::string, Uuid, int32_t>;
  struct Chunk {
    server::bucket::Footer footer;
    std::vector<storage::Record> records;  // only of a compacted topic
  };
  /// By their keys, in the order of their offsets.
  using Chunks = std::vector<std::pair<std::string, server::bucket::Extent>>;

  /// Before the first node starts.
  BackupModel(ClientContext& context, Cluster& cluster, const Nemesis& nemesis);

  /// Notes how far the leaders have acknowledged.
  void Sample();
  /// Hears of each chunk that joins an index with records that the disks hold, and with no page.
  void SetChunkHook(std::function<void(const std::string& key)> hook) {
    on_chunk_ = std::move(hook);
  }
  /// Before the object goes.
  void OnDeleting(const std::string& key);

  const server::ClusterMetadata& metadata() const { return metadata_; }
  /// An empty one if the group has no committed entry.
  const PartitionModel& Of(GroupId group) { return partitions_[group]; }
  const Chunk& ChunkAt(const std::string& key) const { return chunks_.at(key); }
  /// Those of the index from `offset` on, with those in its pages.
  Chunks Named(const PartitionModel& partition, const server::bucket::ChunkIndex& index,
               int64_t offset) const;
  /// By the committed indexes of all topics that exist, also in the trash.
  std::set<std::string> AllNamed() const;
  /// When that offset was first committed there; nullopt: never.
  std::optional<int64_t> CommittedAt(const Position& position, int64_t offset) const;
  /// When a quorum had the commit's decision, from which moment its producer may get the answer.
  std::optional<int64_t> DecidedAt(const storage::CommitStamp& stamp) const;
  /// The present offsets.
  std::map<Position, int64_t> Positions() const;
  bool HasSeenProducer(int64_t id) const { return producers_.contains(id); }

  /// Judges batches that a chunk or a tail holds for these offsets, and returns their records.
  Excerpt JudgeBatches(const PartitionModel& partition, const std::string& key,
                       const std::vector<raft::Entry>& batches, server::OffsetRange offsets);
  /// Ends the run if there is an anomaly.
  void Report(const std::string& who, const PartitionModel& partition,
              const CompactedLog::Verdict& verdict);

 private:
  std::string KeyOf(const PartitionModel& partition, const server::bucket::ChunkId& id) const;
  void Expand(const PartitionModel& partition, const std::vector<server::bucket::Extent>& extents,
              int64_t* offset, Chunks* chunks) const;

  void OnGroupsEntry(GroupId group, const raft::Entry& entry);
  void OnPartitionEntry(const server::TopicInfo& topic, GroupId group, const raft::Entry& entry);
  void OnChunk(const server::TopicInfo& topic, PartitionModel& partition,
               const server::bucket::BucketCommand& command,
               const server::bucket::BucketState& before);
  void ReadChunk(const PartitionModel& partition, const server::bucket::Extent& extent,
                 bool keeps_records);
  void JudgeHorizon(const PartitionModel& partition, const server::bucket::BucketState& before);
  void JudgeRetention(const server::TopicInfo& topic, const PartitionModel& partition);

  ClientContext& context_;
  Cluster& cluster_;
  const Nemesis& nemesis_;
  server::ClusterMetadata metadata_;  // that is committed
  std::map<GroupId, PartitionModel> partitions_;
  std::map<std::string, Chunk> chunks_;  // that have ever joined an index
  std::map<GroupId, server::groups::CoordinatorState> coordinators_;
  std::map<std::pair<Position, int64_t>, int64_t> committed_at_;
  std::map<storage::CommitStamp, int64_t> decided_at_;
  std::set<int64_t> producers_;
  std::function<void(const std::string& key)> on_chunk_;
};

}  // namespace jangada::sim
