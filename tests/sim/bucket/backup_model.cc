#include "tests/sim/bucket/backup_model.h"

#include <algorithm>
#include <utility>

#include "base/log.h"
#include "server/backup/backup_admin.h"
#include "server/bucket/block.h"
#include "server/bucket/keys.h"
#include "server/partition/bucket/committed_batches.h"

namespace jangada::sim {
namespace {

namespace bucket = server::bucket;
using history::Anomaly;

void AddPositions(const server::groups::CoordinatorState& coordinator,
                  std::map<BackupModel::Position, int64_t>* positions) {
  for (const auto& [name, group] : coordinator.groups()) {
    for (const auto& [topic, offsets] : group.topics) {
      for (const auto& [partition, committed] : offsets.partitions) {
        (*positions)[{name, offsets.topic_id, partition}] = committed.offset;
      }
    }
  }
}

}  // namespace

int64_t PartitionModel::AcknowledgedBefore(int64_t date_ms) const {
  const auto later = acknowledged.lower_bound(date_ms);
  return later == acknowledged.begin() ? 0 : std::prev(later)->second;
}

BackupModel::BackupModel(ClientContext& context, Cluster& cluster, const Nemesis& nemesis)
    : context_(context), cluster_(cluster), nemesis_(nemesis) {
  cluster.checker().AddEntryHook(
      [this](GroupId group, const server::ClusterMetadata& metadata, const raft::Entry& entry) {
        if (group == kControllerGroup) metadata_ = metadata;
        const auto topic = metadata.FindTopicOfGroup(group);
        if (topic == nullptr) return;
        if (topic->kind == server::TopicKind::kGroups) OnGroupsEntry(group, entry);
        if (topic->kind == server::TopicKind::kRecords) OnPartitionEntry(*topic, group, entry);
        if (topic->kind == server::TopicKind::kTransactions) {
          decided_at_[{group.value(), entry.term, entry.index}] = context_.NowMs();
        }
      });
}

void BackupModel::Report(const std::string& who, const PartitionModel& partition,
                         const CompactedLog::Verdict& verdict) {
  if (!verdict) return;
  context_.judge.Fail(verdict->name, who + ", group " + std::to_string(partition.group.value()) +
                                         ": " + verdict->what);
}

void BackupModel::Sample() {
  for (auto& [group, partition] : partitions_) {
    const int64_t known = partition.AcknowledgedBefore(INT64_MAX);
    if (known == partition.log.end()) continue;
    const std::optional<NodeId> leader = cluster_.LeaderOf(group);
    if (!leader) continue;
    const int64_t end = cluster_.node(*leader).FindPartition(group)->high_watermark();
    if (end > known) partition.acknowledged[context_.NowMs()] = end;
  }
}

std::optional<int64_t> BackupModel::DecidedAt(const storage::CommitStamp& stamp) const {
  const auto found = decided_at_.find(stamp);
  return found == decided_at_.end() ? std::nullopt : std::optional(found->second);
}

// ---- positions ----

void BackupModel::OnGroupsEntry(GroupId group, const raft::Entry& entry) {
  if (entry.type != raft::EntryType::kCommand) return;
  coordinators_[group].Apply(server::groups::DecodeCommand(entry.payload.view()).value());
  for (const auto& [position, offset] : Positions()) {
    committed_at_.try_emplace({position, offset}, context_.NowMs());
  }
}

std::map<BackupModel::Position, int64_t> BackupModel::Positions() const {
  std::map<Position, int64_t> positions;
  for (const auto& [group, coordinator] : coordinators_) AddPositions(coordinator, &positions);
  return positions;
}

std::optional<int64_t> BackupModel::CommittedAt(const Position& position, int64_t offset) const {
  const auto found = committed_at_.find({position, offset});
  return found == committed_at_.end() ? std::nullopt : std::optional(found->second);
}

// ---- indexes ----

std::string BackupModel::KeyOf(const PartitionModel& partition, const bucket::ChunkId& id) const {
  return bucket::ChunkKey(
      bucket::PartitionFolder(metadata_.backup->id, partition.topic_id, partition.partition), id);
}

void BackupModel::Expand(const PartitionModel& partition,
                         const std::vector<bucket::Extent>& extents, int64_t* offset,
                         Chunks* chunks) const {
  for (const bucket::Extent& extent : extents) {
    if (extent.end_offset <= *offset) continue;
    std::string key = KeyOf(partition, extent.id);
    if (extent.is_page()) {
      const auto page = chunks_.find(key);  // else the run has failed
      if (page != chunks_.end()) Expand(partition, page->second.footer.page, offset, chunks);
      continue;
    }
    chunks->emplace_back(std::move(key), extent);
    *offset = extent.end_offset;
  }
}

BackupModel::Chunks BackupModel::Named(const PartitionModel& partition,
                                       const bucket::ChunkIndex& index, int64_t offset) const {
  Chunks chunks;
  Expand(partition, index.extents, &offset, &chunks);
  return chunks;
}

std::set<std::string> BackupModel::AllNamed() const {
  std::set<std::string> keys;
  for (const auto& [group, partition] : partitions_) {
    if (metadata_.FindGroup(group) == nullptr) continue;
    for (const auto* index : {&partition.chunks.index(), &partition.chunks.growing()}) {
      for (auto& [key, extent] : Named(partition, *index, partition.log.points().log_start)) {
        keys.insert(std::move(key));
      }
    }
  }
  return keys;
}

void BackupModel::OnDeleting(const std::string& key) {
  const std::optional<bucket::ParsedChunkKey> name = bucket::ParseChunkKey(key);
  if (!name) return;
  context_.reached.Count(Rare::kChunkSwept);
  for (const auto& [group, partition] : partitions_) {
    if (partition.topic_id != name->topic || partition.partition != name->partition) continue;
    if (metadata_.FindGroup(group) == nullptr) {
      return context_.reached.Count(Rare::kPurgedChunkSwept);
    }
    for (const auto* index : {&partition.chunks.index(), &partition.chunks.growing()}) {
      const Chunks named = Named(partition, *index, partition.log.points().log_start);
      if (std::ranges::find(named, key, &Chunks::value_type::first) == named.end()) continue;
      Report("the sweep", partition, Anomaly{"chunk-missing", "it deletes " + key});
    }
  }
}

// ---- the leaders' decisions ----

void BackupModel::OnPartitionEntry(const server::TopicInfo& topic, GroupId group,
                                   const raft::Entry& entry) {
  constexpr int64_t kRowBytes = 64;  // at least what the store adds to an entry
  PartitionModel& partition = partitions_[group];
  partition.group = group;
  partition.topic_id = topic.id;
  partition.partition = metadata_.FindGroup(group)->partition;
  if (entry.type == raft::EntryType::kRecords) {
    partition.terms[entry.base_offset] = entry.term;
    partition.bytes_before[entry.base_offset] = partition.bytes;
    producers_.insert(storage::ReadBatchHeader(entry.payload.view()).value().producer_id);
    const std::optional<storage::Marker> marker = storage::DecodeMarker(entry.payload.view());
    if (marker && marker->commit) partition.commits[marker->first_offset] = marker->stamp;
  }
  partition.bytes += std::ssize(entry.payload) + kRowBytes;
  partition.log.Append(entry);
  if (entry.type != raft::EntryType::kCommand) return;

  const server::PartitionState& state = cluster_.checker().StateOf(group);
  const LogPoints former = partition.log.points();
  const bucket::BucketState before = std::exchange(partition.chunks, state.chunks());
  partition.log.Allow(cluster_.checker().PointsOf(group));
  partition.queue_states.try_emplace(state.queues().Encode(), context_.NowMs());
  const LogPoints& now = partition.log.points();
  if (now.delete_horizon > former.delete_horizon) JudgeHorizon(partition, before);
  if (now.log_start > former.log_start && before.local_start() > former.log_start) {
    JudgeRetention(topic, partition);
  }
  const auto decoded = server::DecodeCommand(entry.payload.view());
  CHECK(decoded.has_value());
  const auto* command = std::get_if<bucket::BucketCommand>(&*decoded);
  if (command == nullptr) return;
  log::Debug("group {} entry {}: bucket command {}, serial {}, chunks to {}, local start {}",
             group.value(), entry.index, static_cast<int>(command->kind), state.chunks().serial(),
             state.chunks().index().end_offset, state.local_start_offset());
  if (command->chunk) OnChunk(topic, partition, *command, before);
  if (state.chunks().local_start() <= std::max(before.local_start(), now.log_start)) return;
  context_.reached.Count(Rare::kLocalTrim);
  int64_t held_to = now.log_start;
  for (const auto& [key, extent] : Named(partition, state.chunks().index(), held_to)) {
    if (extent.base_offset > held_to || !cluster_.bucket().objects().contains(key)) break;
    held_to = extent.end_offset;
  }
  if (held_to >= state.local_start_offset()) return;
  Report("a leader", partition,
         Anomaly{"trimmed-before-upload", "the bucket lacks offset " + std::to_string(held_to)});
}

void BackupModel::OnChunk(const server::TopicInfo& topic, PartitionModel& partition,
                          const bucket::BucketCommand& command, const bucket::BucketState& before) {
  CHECK(command.chunk.has_value());
  const bucket::Extent& chunk = *command.chunk;
  const bucket::BucketState& now = partition.chunks;
  if (std::ranges::find(now.growing().extents, chunk.id, &bucket::Extent::id) ==
          now.growing().extents.end() &&
      std::ranges::find(now.index().extents, chunk.id, &bucket::Extent::id) ==
          now.index().extents.end()) {
    return;
  }
  const bool replaces = command.kind == bucket::BucketCommand::Kind::kReplaceFront;
  context_.reached.Count(replaces ? Rare::kFrontReplaced : Rare::kChunkAdded);
  if (command.page) context_.reached.Count(Rare::kPageWritten);
  if (before.rewrite() && !now.rewrite()) context_.reached.Count(Rare::kIndexRewritten);
  const bucket::ChunkIndex& joined = before.growing();
  const bool follows = joined.extents.empty() ? chunk.base_offset <= joined.end_offset
                                              : chunk.base_offset == joined.end_offset;
  if (!replaces && !follows) {
    Report(
        KeyOf(partition, chunk.id), partition,
        Anomaly{"chunk-wrong", "it begins at " + std::to_string(chunk.base_offset) +
                                   ", and the index ends at " + std::to_string(joined.end_offset)});
  }
  partition.first_offsets[KeyOf(partition, chunk.id)] = chunk.base_offset;
  ReadChunk(partition, chunk, topic.configs.contains("cleanup.policy"));
  if (on_chunk_ && !replaces && !command.page) on_chunk_(KeyOf(partition, chunk.id));
}

void BackupModel::ReadChunk(const PartitionModel& partition, const bucket::Extent& extent,
                            bool keeps_records) {
  const std::string key = KeyOf(partition, extent.id);
  const auto report = [&](const char* rule, const char* what) {
    Report(key, partition, Anomaly{rule, what});
  };
  const auto found = cluster_.bucket().objects().find(key);
  if (found == cluster_.bucket().objects().end()) return report("chunk-missing", "it is named");
  const Bytes& object = found->second;
  if (std::ssize(object) != extent.object_bytes()) return report("chunk-wrong", "its size");
  const Result<bucket::Footer> footer = bucket::DecodeFooter(
      object.view().substr(static_cast<size_t>(extent.footer_at)), extent, key);
  if (!footer.ok()) return report("chunk-wrong", "its footer cannot be read");
  bucket::RemoteRecords records{.aborted = footer->aborted};
  for (const bucket::Footer::Block& block : footer->blocks) {
    const auto entries = bucket::DecodeBlock(
        object.Slice(static_cast<size_t>(block.position), static_cast<size_t>(block.bytes)),
        block.crc);
    if (!entries) return report("chunk-wrong", "a block cannot be read");
    records.entries.insert(records.entries.end(), entries->begin(), entries->end());
  }
  Excerpt held =
      JudgeBatches(partition, key, records.entries, {extent.base_offset, extent.end_offset});
  if (context_.world.stopped()) return;
  std::set<int64_t> shown;
  const std::vector<raft::Entry> settled = server::CommittedBatches(records).value();
  for (const raft::Entry& batch : settled) {
    const auto kept = storage::DecodeRecords(batch.payload.view(), batch.base_offset).value();
    for (const storage::Record& record : kept) shown.insert(record.offset);
  }
  Report(key, partition, partition.log.JudgeShown(held, shown));
  chunks_[key] = {*footer, keeps_records ? std::move(held.records) : decltype(held.records)()};
}

Excerpt BackupModel::JudgeBatches(const PartitionModel& partition, const std::string& key,
                                  const std::vector<raft::Entry>& batches,
                                  server::OffsetRange offsets) {
  Excerpt held{.from = std::max(offsets.first, partition.log.points().log_start),
               .to = offsets.end};
  if (offsets.end > partition.log.end()) {
    Report(key, partition, Anomaly{"chunk-wrong", "it has records that are not committed"});
    return {};
  }
  for (const raft::Entry& batch : batches) {
    Report(key, partition, CompactedLog::Unpack(batch.payload.view(), batch.base_offset, &held));
    if (batch.term == partition.TermOf(batch.base_offset)) continue;
    Report(key, partition,
           Anomaly{"chunk-wrong", "the term at offset " + std::to_string(batch.base_offset)});
  }
  Report(key, partition, partition.log.Judge(held));
  return held;
}

/// A leader that has not heard of the backup yet cleans without regard to it.
void BackupModel::JudgeHorizon(const PartitionModel& partition, const bucket::BucketState& before) {
  const int64_t horizon = partition.log.points().delete_horizon;
  if (before.index().extents.empty() || horizon <= before.index().end_offset) return;
  for (const NodeId id : cluster_.Up()) {
    if (!cluster_.node(id).services().backup().Report().uploads()) return;
  }
  Report("a leader", partition,
         Anomaly{"horizon-passes-chunks", "the horizon is " + std::to_string(horizon) +
                                              ", and the chunks end at " +
                                              std::to_string(before.index().end_offset)});
}

void BackupModel::JudgeRetention(const server::TopicInfo& topic, const PartitionModel& partition) {
  const server::TopicConfig config = server::ParseTopicConfig(topic.configs).value();
  const int64_t start = partition.log.points().log_start;
  const auto asked = nemesis_.trims().find({topic.name, partition.partition});
  if (asked != nemesis_.trims().end() && start <= asked->second) return;
  if (!topic.configs.contains("retention.bytes") && !topic.configs.contains("retention.ms")) return;
  context_.reached.Count(Rare::kRemoteRetention);
  const auto last_gone = std::prev(partition.bytes_before.lower_bound(start));
  const int64_t left = partition.bytes - last_gone->second;
  int64_t newest = start - 1;
  while (newest > 0 && partition.log.IsMarker(newest)) --newest;
  const int64_t age_ms = context_.NowMs() - partition.log.At(newest).timestamp_ms;
  if (config.retention_bytes >= 0 && left >= config.retention_bytes) return;
  if (age_ms >= config.retention_ms) return;
  Report("a leader", partition,
         Anomaly{"retention-too-early", "it deletes up to offset " + std::to_string(start) +
                                            ", which is " + std::to_string(age_ms) +
                                            " ms old and leaves " + std::to_string(left) + " B"});
}

}  // namespace jangada::sim
