#include "server/grpc/call/convert.h"

#include <algorithm>
#include <limits>

#include "base/crc32c.h"
#include "base/murmur2.h"
#include "base/utf8.h"
#include "server/broker/limits.h"
#include "server/grpc/intake/wire_message.h"
#include "storage/record_batch/layout.h"
#include "storage/record_batch/records.h"

namespace jangada::server::grpc_api {
namespace {

/// A header may take 2 bytes in a batch, and takes 150 in memory while it is converted.
constexpr int32_t kMaxPlainHeaders = 1 << 20;

storage::Record RecordFrom(const v1::Record& record, int64_t now_ms) {
  storage::Record out;
  out.timestamp_ms = record.has_timestamp_ms() ? record.timestamp_ms() : now_ms;
  if (record.has_key()) out.key = record.key();
  if (record.has_value()) out.value = record.value();
  out.headers.reserve(static_cast<size_t>(record.headers_size()));
  for (const auto& header : record.headers()) {
    out.headers.push_back({header.raw_key().empty() ? header.key() : header.raw_key(),
                           header.has_value() ? std::optional(header.value()) : std::nullopt});
  }
  return out;
}

/// Its message has at least so many bytes.
size_t LeastBytesOf(const storage::RecordView& record) {
  return record.key.value_or("").size() + record.value.value_or("").size();
}

Error TooLarge(int64_t offset, size_t bytes, int32_t headers) {
  const std::string record = "The record at offset " + std::to_string(offset) + " has ";
  if (headers > kMaxPlainHeaders) {
    return {ErrorCode::kRecordTooLarge,
            record + std::to_string(headers) + " headers, too many: read it as BATCHES."};
  }
  return {ErrorCode::kRecordTooLarge,
          record + std::to_string(bytes) +
              " bytes, more than this call takes: raise max_record_bytes, or read it as BATCHES."};
}

Error Unknown(const std::string& topic) {
  return {ErrorCode::kUnknownTopic, "There is no topic \"" + topic +
                                        "\": create it first (gRPC never creates one by itself)."};
}

/// One partition for all records of a request that names none.
Result<int32_t> PartitionByKey(const v1::ProduceRequest& request, int32_t partitions,
                               uint64_t turn) {
  std::optional<int32_t> chosen;
  bool keyless = false;
  TRY(ForEachPlainRecord(request, [&](const v1::Record& record) -> Status {
    if (!record.has_key()) {
      keyless = true;
      return {};
    }
    const int32_t partition = PartitionOfKey(record.key(), partitions);
    if (chosen.value_or(partition) != partition) {
      return Error{ErrorCode::kInvalidArgument,
                   "The keys of these records belong to different partitions, but one call appends "
                   "to one: send "
                   "a call for each key, or choose the partition."};
    }
    chosen = partition;
    return {};
  }));
  if (chosen && keyless) {
    return Error{ErrorCode::kInvalidArgument,
                 "Some of these records have a key and some have none: send them in calls of their "
                 "own, or choose "
                 "the partition."};
  }
  return chosen.value_or(static_cast<int32_t>(turn % static_cast<uint64_t>(partitions)));
}

void FillCompaction(const CompactionView& view, v1::CompactionState* out) {
  out->set_clean_point(view.clean_point);
  out->set_cleaned_on_leader(view.cleaned_here);
  out->set_cleaned_everywhere(view.cleaned_everywhere);
  out->set_delete_horizon(view.delete_horizon);
  out->set_dirty_bytes(view.dirty_bytes);
  out->set_log_bytes(view.log_bytes);
  out->set_progress_permille(view.progress_permille);
  out->set_pending_ms(view.pending_ms);
  out->set_last_pass_ms(view.last_pass_ms);
  out->set_last_pass_duration_ms(view.last_pass_duration_ms);
  out->set_last_pass_removed_records(view.last_pass_removed_records);
  for (const NodeId node : view.waiting_for) out->add_waiting_for_node_ids(node.value());
  for (const NodeId node : view.absent) out->add_absent_node_ids(node.value());
  out->set_failure(ToUtf8(view.failure));
  out->set_failed_node_id(view.failed_node.value());
}

CompactionView FromProto(const v1::CompactionState& state) {
  CompactionView view{.clean_point = state.clean_point(),
                      .cleaned_here = state.cleaned_on_leader(),
                      .cleaned_everywhere = state.cleaned_everywhere(),
                      .delete_horizon = state.delete_horizon(),
                      .dirty_bytes = state.dirty_bytes(),
                      .log_bytes = state.log_bytes(),
                      .progress_permille = state.progress_permille(),
                      .pending_ms = state.pending_ms(),
                      .last_pass_ms = state.last_pass_ms(),
                      .last_pass_duration_ms = state.last_pass_duration_ms(),
                      .last_pass_removed_records = state.last_pass_removed_records(),
                      .failure = state.failure(),
                      .failed_node = NodeId(state.failed_node_id())};
  for (const int32_t node : state.waiting_for_node_ids()) view.waiting_for.emplace_back(node);
  for (const int32_t node : state.absent_node_ids()) view.absent.emplace_back(node);
  return view;
}

Error NoBatch() {
  return {ErrorCode::kDataCorrupt, "A stored batch cannot be read: its header is damaged."};
}

}  // namespace

Result<Bytes> BatchFrom(const v1::ProduceRequest& request, int64_t now_ms) {
  if (!request.batch().empty()) return Bytes::Copy(request.batch());
  storage::BatchBuilder builder;
  if (request.has_producer_id()) {
    builder.SetProducer(request.producer_id(), static_cast<int16_t>(request.producer_epoch()),
                        request.base_sequence());
  }
  if (!request.transactional_id().empty()) builder.SetTransactional();
  TRY(ForEachPlainRecord(request, [&](const v1::Record& record) -> Status {
    builder.Add(RecordFrom(record, now_ms));
    if (builder.records_bytes() <= 2 * kMaxGrpcMessageBytes) return {};
    return Error{ErrorCode::kRecordTooLarge,
                 "These records make a batch that is larger than any max.message.bytes: send fewer "
                 "in a call."};
  }));
  return builder.Build();
}

std::optional<InTransaction> TransactionOf(const v1::ProduceRequest& request) {
  if (request.transactional_id().empty()) return std::nullopt;
  return InTransaction{.transactional_id = request.transactional_id(), .adds = true};
}

bool IsIdempotent(const Bytes& batch) {
  const auto header = storage::ReadBatchHeader(batch.view());
  return header.ok() && header->producer_id != storage::kNoProducerId;
}

Result<int32_t> PartitionFor(const v1::ProduceRequest& request, const ClusterMetadata& metadata,
                             uint64_t turn) {
  const auto topic = metadata.FindTopic(request.topic());
  if (topic == nullptr || topic->partitions.empty()) return Unknown(request.topic());
  const auto partitions = static_cast<int32_t>(topic->partitions.size());
  if (!request.has_partition() || request.partition() < 0)
    return PartitionByKey(request, partitions, turn);
  if (request.partition() < partitions) return request.partition();
  return Error{ErrorCode::kUnknownTopic, "Topic \"" + request.topic() + "\" has no partition " +
                                             std::to_string(request.partition()) +
                                             ": its last is " + std::to_string(partitions - 1) +
                                             "."};
}

void ToProto(const ProduceResult& result, int32_t partition, v1::ProduceResponse* out) {
  out->set_partition(partition);
  out->set_base_offset(result.base_offset);
  out->set_log_append_time_ms(result.log_append_time_ms);
  out->set_log_start_offset(result.log_start_offset);
  out->set_duplicate(result.duplicate);
  out->set_durability(v1::DURABILITY_MAJORITY_SYNCED);
}

ProduceResult FromProto(const v1::ProduceResponse& response) {
  return {.base_offset = response.base_offset(),
          .log_append_time_ms = response.log_append_time_ms(),
          .log_start_offset = response.log_start_offset(),
          .duplicate = response.duplicate()};
}

Result<int64_t> EndOffsetOf(const FetchedBatch& batch) {
  const auto header = storage::ReadBatchHeader(batch.bytes.view());
  if (!header.ok() || header->last_offset_delta < 0) return NoBatch();
  const int64_t count = int64_t{header->last_offset_delta} + 1;
  if (batch.base_offset < 0 || batch.base_offset > std::numeric_limits<int64_t>::max() - count) {
    return NoBatch();
  }
  return batch.base_offset + count;
}

size_t RecordLimitOf(int32_t max_record_bytes) {
  return max_record_bytes > 0 ? static_cast<size_t>(max_record_bytes) : kMaxPlainRecordBytes;
}

Result<Appended> VisitRecords(const FetchedBatch& batch, int64_t from, int64_t to,
                              RecordLimits limits,
                              const std::function<void(const PlainRecord&)>& visit) {
  TRY_ASSIGN(const int64_t end, EndOffsetOf(batch));
  const std::string_view stored = batch.bytes.view();
  TRY_ASSIGN(const storage::BatchHeader header, storage::ReadBatchHeader(stored));
  if (Crc32c(stored.substr(storage::kCrcCoversFrom)) != header.crc) {
    return Error{ErrorCode::kCorruptRecord, "The batch at offset " +
                                                std::to_string(batch.base_offset) +
                                                " is damaged: its CRC32C does not match."};
  }
  Appended appended{.bytes = 0, .next_offset = std::min(end, to)};
  if (header.record_count == 0 && stored.size() == storage::kBatchHeaderSize) return appended;
  // The records are walked in place, so only those that are answered take memory of their own.
  std::string expanded;
  TRY_ASSIGN(const std::string_view plain, storage::UnpackStored(stored, header, &expanded));
  storage::RecordWalker walker(plain, header);
  for (;;) {
    TRY_ASSIGN(const storage::RecordView* view, walker.Next());
    if (!view || batch.base_offset + view->offset_delta >= to) return appended;
    const int64_t offset = batch.base_offset + view->offset_delta;
    if (offset < from) continue;
    const size_t left = limits.max_bytes - std::min(limits.max_bytes, appended.bytes);
    const size_t room = std::min(limits.max_record_bytes, limits.is_first ? SIZE_MAX : left);
    size_t bytes = LeastBytesOf(*view);
    if (bytes <= room && view->header_count <= kMaxPlainHeaders) {
      const PlainRecord record(
          *view, offset,
          header.log_append_time() ? header.max_timestamp_ms : storage::StampOf(header, *view));
      bytes = record.message_bytes();
      if (bytes <= room) {
        visit(record);
        appended.bytes += bytes;
        limits.is_first = false;
        continue;
      }
    }
    if (limits.is_first) return TooLarge(offset, bytes, view->header_count);
    appended.next_offset = offset;
    return appended;
  }
}

Result<Appended> AppendRecords(const FetchedBatch& batch, int64_t from, int64_t to,
                               size_t max_bytes,
                               google::protobuf::RepeatedPtrField<v1::Record>* out,
                               size_t max_record_bytes) {
  const RecordLimits limits{
      .max_bytes = max_bytes, .max_record_bytes = max_record_bytes, .is_first = out->empty()};
  return VisitRecords(batch, from, to, limits,
                      [out](const PlainRecord& record) { record.CopyTo(out->Add()); });
}

size_t StoredBytes(const FetchResult& result) {
  size_t bytes = 0;
  for (const FetchedBatch& batch : result.batches) bytes += batch.bytes.size();
  return bytes;
}

int32_t ServedEpochOf(const FetchedBatch& batch) {
  // A restore appends old batches in a new term. Kafka's clients ask where their epoch has ended,
  // but gRPC clients search the batches for that place, and would take these for new ones.
  return batch.is_restored ? kRestoredEpoch : batch.leader_epoch;
}

std::string ServedBytes(const FetchedBatch& batch) {
  return storage::WithBatchOffset(batch.bytes.view(), batch.base_offset, ServedEpochOf(batch));
}

Result<FetchedBatch> FetchedFrom(std::string bytes) {
  const auto header = storage::ReadBatchHeader(bytes);
  if (!header.ok()) return NoBatch();
  return FetchedBatch{.base_offset = header->base_offset,
                      .leader_epoch = header->leader_epoch,
                      .bytes = Bytes(std::move(bytes))};
}

void ToProto(const PartitionView& view, v1::PartitionState* out) {
  out->set_topic(view.where.topic);
  out->set_partition(view.where.partition);
  out->set_group_id(view.group.value());
  if (view.leader) out->set_leader_node_id(view.leader->value());
  out->set_leader_epoch(view.leader_epoch);
  out->set_from_leader(view.from_leader);
  for (const NodeId node : view.desired_replicas) out->add_desired_replicas(node.value());
  uint64_t best = 0;
  for (const ReplicaView& replica : view.replicas) best = std::max(best, replica.match_index);
  for (const ReplicaView& replica : view.replicas) {
    auto* to = out->add_replicas();
    to->set_node_id(replica.node.value());
    to->set_voter(replica.voter);
    to->set_live(replica.live);
    to->set_caught_up(replica.caught_up);
    to->set_match_index(replica.match_index);
    to->set_lag_entries(best - replica.match_index);
  }
  out->set_log_start_offset(view.log_start_offset);
  out->set_high_watermark(view.high_watermark);
  out->set_reassigning(view.reassigning);
  if (!view.compaction.empty()) FillCompaction(view.compaction.front(), out->mutable_compaction());
  if (view.holding.empty()) return;
  v1::HoldingTransaction& holding = *out->mutable_holding_transaction();
  holding.set_transactional_id(ToUtf8(view.holding.front().transactional_id));
  holding.set_last_stable_offset(view.holding.front().last_stable_offset);
  holding.set_start_ms(view.holding.front().start_ms);
}

PartitionView FromProto(const v1::PartitionState& state) {
  PartitionView view;
  view.where = {state.topic(), state.partition()};
  view.group = GroupId(state.group_id());
  if (state.leader_node_id() != 0) view.leader = NodeId(state.leader_node_id());
  view.leader_epoch = state.leader_epoch();
  view.from_leader = state.from_leader();
  for (const int32_t node : state.desired_replicas()) view.desired_replicas.push_back(NodeId(node));
  for (const auto& replica : state.replicas()) {
    view.replicas.push_back({.node = NodeId(replica.node_id()),
                             .voter = replica.voter(),
                             .live = replica.live(),
                             .caught_up = replica.caught_up(),
                             .match_index = replica.match_index()});
  }
  view.log_start_offset = state.log_start_offset();
  view.high_watermark = state.high_watermark();
  view.reassigning = state.reassigning();
  if (state.has_compaction()) view.compaction.push_back(FromProto(state.compaction()));
  if (state.has_holding_transaction()) {
    const v1::HoldingTransaction& holding = state.holding_transaction();
    view.holding.push_back({.transactional_id = holding.transactional_id(),
                            .last_stable_offset = holding.last_stable_offset(),
                            .start_ms = holding.start_ms()});
  }
  return view;
}

void ToProto(const NodeInfo& node, const NodeView& view, v1::Node* out) {
  const auto text = [](const Endpoint& endpoint) {
    return endpoint.port == 0 ? std::string() : endpoint.ToString();
  };
  out->set_node_id(node.id.value());
  out->set_rack(node.rack);
  out->set_grpc_address(text(node.grpc));
  out->set_kafka_address(text(node.kafka));
  out->set_http_address(text(node.http));
  out->set_peer_address(text(node.peer));
  out->set_live(view.live);
  out->set_replacing(node.replacing);
  const NodeCondition& condition = view.condition;
  out->set_draining(condition.draining);
  out->set_disk_full(!condition.accepts_produce);
  out->set_disk_free_bytes(condition.disk_free_bytes);
  out->set_disk_total_bytes(condition.disk_total_bytes);
  out->set_refilling_replicas(static_cast<int32_t>(condition.repairing.size()));
  out->set_refilled_replicas(static_cast<int64_t>(condition.repaired));
  out->set_version(condition.version);
  out->set_commit(condition.commit);
  out->set_feature_level(condition.feature_level);
  out->set_disk_stalled_ms(condition.disk_stalled_ms);
  out->set_clock_ahead_ms(view.clock_ahead_ms);
}

void ToProto(const TopicInfo& topic, const Broker& broker, v1::Topic* out) {
  out->set_name(topic.name);
  out->set_topic_id(topic.id.ToString());
  out->set_replication_factor(topic.replication_factor);
  for (const PartitionInfo& partition : topic.partitions) {
    auto* to = out->add_partitions();
    to->set_partition(partition.partition);
    to->set_group_id(partition.group.value());
    for (const NodeId node : partition.replicas) to->add_replicas(node.value());
    const auto leader = broker.LeaderOf({topic.name, partition.partition});
    if (leader) to->set_leader_node_id(leader->value());
  }
  out->mutable_configs()->insert(topic.configs.begin(), topic.configs.end());
  out->set_compacted(topic.compacts);
  out->set_awaits_compaction(AwaitsCompaction(topic));
  out->set_is_mirror(topic.mirror.is_mirror());
}

int32_t ControllerOf(const Broker& broker) {
  const std::optional<NodeId> leader = broker.LiveController();
  return leader ? leader->value() : 0;
}

}  // namespace jangada::server::grpc_api
