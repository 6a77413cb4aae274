#include "server/partition/partition_state.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "base/coding.h"
#include "server/partition/requests.h"
#include "server/replication/placeholders.h"
#include "storage/record_batch/imported.h"
#include "storage/record_batch/marker.h"
#include "storage/record_batch/record_batch.h"

namespace jangada::server {
namespace {

constexpr uint8_t kStateVersion = 1;
constexpr uint8_t kStateWithTransactionsVersion = 2;
constexpr uint8_t kCompactedStateVersion = 3;
constexpr uint8_t kStateWithDeletedRecordsEndVersion = 4;
constexpr uint8_t kStateWithQueuesVersion = 5;
constexpr uint8_t kStateWithChunksVersion = 6;
constexpr uint8_t kStateWithCommitsVersion = 7;
constexpr uint8_t kMirroredStateVersion = 8;
constexpr uint8_t kStateWithKeptRecordsVersion = 9;
constexpr uint8_t kDivergedStateVersion = 10;

Error Damaged() {
  return {ErrorCode::kDataCorrupt,
          "a partition's checkpoint is damaged; the replica must be repaired from its peers"};
}

/// Reads the parts of a mirror, with which a checkpoint may begin. Returns the version that
/// follows.
Result<uint8_t> RestoreMirror(ByteReader& in, int64_t next_offset, MirrorLogState& mirror) {
  auto version = in.Big<uint8_t>();
  if (version == kDivergedStateVersion) {
    mirror.diverged_at = in.Varint();
    version = in.Big<uint8_t>();
    if (!in.ok() || mirror.diverged_at < 0) return Damaged();
  }
  if (version == kStateWithKeptRecordsVersion) {
    mirror.kept_end = in.Varint();
    version = in.Big<uint8_t>();
    if (!in.ok() || mirror.kept_end <= 0) return Damaged();
  }
  if (version == kMirroredStateVersion) {
    fields::Reader part(in.Sized());
    part(mirror);
    version = in.Big<uint8_t>();
    if (!in.ok() || !part.AtEnd() || mirror.promoted_at > next_offset) return Damaged();
  }
  return version;
}

}  // namespace

// ---- applying entries ----

std::optional<ProducerBatch> PartitionState::ProducerOf(const raft::Entry& entry) {
  const Result<storage::BatchHeader> header = storage::ReadBatchHeader(entry.payload.view());
  if (!header.ok() || header->producer_id == storage::kNoProducerId || header->control()) {
    return std::nullopt;
  }
  return ProducerBatch{header->producer_id, header->producer_epoch, header->base_sequence,
                       header->record_count};
}

void PartitionState::Apply(const raft::Entry& entry) {
  if (entry.type == raft::EntryType::kRecords) {
    ApplyRecords(entry);
  } else if (entry.type == raft::EntryType::kCommand) {
    if (const auto command = DecodeCommand(entry.payload.view())) Apply(entry, *command);
  }
}

void PartitionState::ApplyRecords(const raft::Entry& entry) {
  // Offsets have no holes. But placeholders for lost entries may divide theirs otherwise than a
  // checkpoint among them knows.
  if (entry.base_offset != high_watermark_ && !IsPlaceholder(entry)) {
    CHECK_EQ(entry.base_offset, high_watermark_);
  }
  if (epochs_.empty() || epochs_.back().term != entry.term) {
    epochs_.push_back({entry.term, high_watermark_});
  }
  high_watermark_ = std::max(high_watermark_, entry.base_offset + entry.record_count);
  const Result<storage::BatchHeader> header = storage::ReadBatchHeader(entry.payload.view());
  if (storage::IsImportedHole(entry.payload.view()) && entry.base_offset > 0) {
    has_transactions_ = true;  // so the checkpoint says where the records end
    return;
  }
  if (!header.ok() || !header->transactional()) records_end_offset_ = high_watermark_;
  if (!header.ok()) {  // it is lost, and may have been an abort marker
    if (!transactions_.all().empty()) last_abort_offset_ = entry.base_offset;
    return;
  }
  if (header->transactional()) {
    has_transactions_ = true;
    if (header->control()) return ApplyMarker(entry);
    const ProducerIdentity producer{header->producer_id, header->producer_epoch};
    const OpenTransaction* open = transactions_.Find(producer.producer_id);
    if (open == nullptr || open->begun.producer != producer) {
      transactions_.Begin(BeginTransaction::Unnamed(producer));
    }
    transactions_.NoteRecords(header->producer_id, entry.base_offset, high_watermark_);
  }
  while (!peaks_.empty() && peaks_.back().timestamp_ms < header->max_timestamp_ms) {
    peaks_.pop_back();
  }
  if (peaks_.size() < kMaxPeaks) peaks_.push_back({entry.base_offset, header->max_timestamp_ms});
  if (const auto batch = ProducerOf(entry)) {
    producers_.Apply(*batch, entry.base_offset, header->max_timestamp_ms, &transactions_);
  }
}

void PartitionState::ApplyMarker(const raft::Entry& entry) {
  const std::optional<storage::Marker> marker = storage::DecodeMarker(entry.payload.view());
  if (!marker) return;  // only leaders write markers
  const std::optional<OpenTransaction> ended = transactions_.End(marker->producer_id);
  if (marker->commit && ended) {
    records_end_offset_ = std::max(records_end_offset_, ended->end_offset);
  }
  if (!marker->commit && marker->first_offset >= 0) last_abort_offset_ = entry.base_offset;
  transactions_.EndBelow(marker->stable_offset);
  if (marker->stamp.is_set()) {
    pending_.Add(marker->stamp, marker->timestamp_ms,
                 {marker->producer_id, marker->first_offset, entry.base_offset});
  } else if (marker->commit && marker->first_offset >= 0) {
    pending_.NoteUnstamped(marker->timestamp_ms);
  }
}

void PartitionState::Apply(const raft::Entry& entry, const PartitionCommand& command) {
  if (const auto* settle = std::get_if<queues::SettleQueue>(&command)) {
    queues_.Apply(*settle, {log_start_offset_, high_watermark_});
    queues_.command_bytes().Add(high_watermark_, entry.size());
  } else if (const auto* open = std::get_if<queues::OpenQueue>(&command)) {
    queues_.Apply(queues::OpenQueue{open->id, open->name,
                                    std::clamp(open->start, log_start_offset_, high_watermark_)});
  } else if (const auto* close = std::get_if<queues::CloseQueue>(&command)) {
    queues_.Apply(*close);
  } else if (const auto* trim = std::get_if<TrimCommand>(&command)) {
    Trim(*trim);
  } else if (const auto* expire = std::get_if<ExpireProducersCommand>(&command)) {
    for (const auto& idle : expire->idle) {
      if (transactions_.Find(idle.producer_id) == nullptr) producers_.Expire(idle);
    }
  } else if (const auto* begun = std::get_if<BeginTransaction>(&command)) {
    has_transactions_ = true;
    transactions_.Begin(*begun);
  } else if (const auto* compact = std::get_if<CompactCommand>(&command)) {
    const int64_t old_horizon = compaction_.points().delete_horizon;
    compaction_.Apply(*compact, high_watermark_);
    const CleanPoints points = compaction_.points();
    transactions_.EndBelow(points.clean_point);
    if (points.delete_horizon > old_horizon) {
      chunks_.OnDeleteHorizon(points.delete_horizon, log_start_offset_);
    }
  } else if (const auto* of_bucket = std::get_if<bucket::BucketCommand>(&command)) {
    ApplyBucket(entry.term, *of_bucket);
  } else if (const auto* advance = std::get_if<bucket::AdvanceWatermark>(&command)) {
    if (!pending_.is_unused()) pending_.Advance(*advance);
  } else if (const auto* mirror = std::get_if<MirrorCommand>(&command)) {
    mirror_.Apply(*mirror, high_watermark_);
  } else if (const auto* keep = std::get_if<KeepRecords>(&command)) {
    if (keep->end > log_start_offset_) mirror_.kept_end = keep->end;
  } else if (const auto* divergence = std::get_if<Divergence>(&command)) {
    mirror_.Apply(*divergence);
  }
}

void PartitionState::ApplyBucket(raft::Term term, const bucket::BucketCommand& command) {
  const bool ends_restore =
      command.kind == bucket::BucketCommand::Kind::kEndRestore && !chunks_.is_restored();
  std::optional<queues::QueueStates> queues;
  if (ends_restore) {
    // Without its whole state the partition stays unrestored, and serves nobody.
    queues = queues::QueueStates::Decode(command.queues, high_watermark_);
    if (!queues || !bucket::BucketState::Decode(command.chunks)) return;
    Trim({command.offset});
  }
  chunks_.Apply(command, {.term = term,
                          .log_start_offset = log_start_offset_,
                          .high_watermark = high_watermark_,
                          .delete_horizon = compaction_.points().delete_horizon});
  if (!queues) return;
  queues_ = *std::move(queues);
  // The stamps of the replayed markers name the former cluster's coordinators.
  pending_ = {};
  // Their last batches may be lost, and they could never fill that hole in their sequence.
  producers_.Clear();
  // Whichever former epoch a consumer knows, its records end where the restored ones do.
  epochs_ = {{.term = kRestoredEpoch, .first_offset = 0}};
}

void PartitionState::Trim(const TrimCommand& trim) {
  if (const int64_t offset = std::min(trim.offset, high_watermark_); offset > log_start_offset_) {
    const int64_t records_end = std::min(trim.records_end.value_or(offset), offset);
    if (records_end > log_start_offset_) deleted_records_end_offset_ = records_end;
    log_start_offset_ = offset;
    queues_.Trim(offset, records_end);
    chunks_.Trim(offset, high_watermark_);
    if (offset >= mirror_.kept_end) mirror_.kept_end = 0;
  }
  // The run of offsets (or batch) that log_start_offset_ may lie inside of stays.
  while (epochs_.size() > 1 && epochs_[1].first_offset <= log_start_offset_) {
    epochs_.erase(epochs_.begin());
  }
  while (peaks_.size() > 1 && peaks_[1].base_offset <= log_start_offset_) peaks_.pop_front();
}

bool PartitionState::ChunksHoldCleanedRecords() const {
  const CleanPoints points = compaction_.points();
  const bucket::ChunkIndex& index = chunks_.index();
  return !index.extents.empty() && !has_remote_records() &&
         points.clean_point > log_start_offset_ &&
         (points.clean_point > index.clean_point || points.delete_horizon > index.delete_horizon);
}

raft::Term PartitionState::EpochOf(int64_t offset) const {
  if (offset < log_start_offset_ || offset >= high_watermark_) return 0;
  auto after =
      std::upper_bound(epochs_.begin(), epochs_.end(), offset,
                       [](int64_t o, const EpochStart& epoch) { return o < epoch.first_offset; });
  return after == epochs_.begin() ? 0 : std::prev(after)->term;
}

PartitionState::TermEnd PartitionState::EndOf(raft::Term term) const {
  const auto after =
      std::upper_bound(epochs_.begin(), epochs_.end(), term,
                       [](raft::Term t, const EpochStart& epoch) { return t < epoch.term; });
  if (after == epochs_.begin()) return {term, log_start_offset_};
  return {std::prev(after)->term, after == epochs_.end() ? high_watermark_ : after->first_offset};
}

std::optional<TimePeak> PartitionState::latest_peak() const {
  if (peaks_.empty() || log_start_offset_ == high_watermark_) return std::nullopt;
  return peaks_.front();
}

std::optional<TimePeak> PartitionState::next_peak() const {
  return peaks_.size() < 2 ? std::nullopt : std::optional(peaks_[1]);
}

std::optional<TimePeak> PartitionState::first_dirty_peak() const {
  const int64_t from = std::max(compaction_.points().clean_point, log_start_offset_);
  for (const TimePeak& peak : peaks_) {
    if (peak.base_offset >= from) return peak;
  }
  return std::nullopt;
}

// ---- checkpoints ----

Bytes PartitionState::Encode() const {
  std::string out;
  if (mirror_.diverged_at >= 0) {
    AppendBig<uint8_t>(&out, kDivergedStateVersion);
    AppendVarint(&out, mirror_.diverged_at);
  }
  if (mirror_.kept_end > 0) {
    AppendBig<uint8_t>(&out, kStateWithKeptRecordsVersion);
    AppendVarint(&out, mirror_.kept_end);
  }
  if (mirror_.last.generation > 0) {
    AppendBig<uint8_t>(&out, kMirroredStateVersion);
    AppendSized(&out, fields::Written(mirror_));
  }
  if (!pending_.is_unused()) {
    AppendBig<uint8_t>(&out, kStateWithCommitsVersion);
    AppendSized(&out, fields::Written(pending_));
  }
  if (!chunks_.is_unused()) {
    AppendBig<uint8_t>(&out, kStateWithChunksVersion);
    AppendSized(&out, chunks_.Encode());
  }
  if (!queues_.is_unused()) {
    AppendBig<uint8_t>(&out, kStateWithQueuesVersion);
    AppendSized(&out, queues_.Encode());
  }
  if (deleted_records_end_offset_ < log_start_offset_) {
    AppendBig<uint8_t>(&out, kStateWithDeletedRecordsEndVersion);
    AppendVarint(&out, deleted_records_end_offset_);
  }
  // A compacted partition's state goes before one of the older forms.
  if (compaction_.points().clean_point > 0) {
    AppendBig<uint8_t>(&out, kCompactedStateVersion);
    AppendSized(&out, fields::Written(compaction_));
  }
  AppendBig<uint8_t>(&out, has_transactions_ ? kStateWithTransactionsVersion : kStateVersion);
  AppendUnsignedVarint(&out, epochs_.size());
  for (const EpochStart& epoch : epochs_) {
    AppendUnsignedVarint(&out, epoch.term);
    AppendVarint(&out, epoch.first_offset);
  }
  AppendUnsignedVarint(&out, peaks_.size());
  for (const TimePeak& peak : peaks_) {
    AppendVarint(&out, peak.base_offset);
    AppendVarint(&out, peak.timestamp_ms);
  }
  producers_.EncodeTo(&out);
  if (has_transactions_) {
    fields::Writer writer;
    writer(records_end_offset_), writer(last_abort_offset_);
    transactions_.EncodeTo(&writer);
    out += writer.out;
  }
  return Bytes(std::move(out));
}

Status PartitionState::Restore(std::string_view state, int64_t next_offset,
                               int64_t log_start_offset) {
  if (log_start_offset < 0 || next_offset < log_start_offset) return Damaged();
  high_watermark_ = next_offset;
  deleted_records_end_offset_ = log_start_offset_ = log_start_offset;
  epochs_.clear();
  peaks_.clear();
  producers_.Clear();
  has_transactions_ = false;
  transactions_ = {};
  records_end_offset_ = next_offset;
  last_abort_offset_ = -1;
  compaction_ = {};
  queues_ = {};
  chunks_ = bucket::BucketState::Unused(log_start_offset);
  pending_ = {};
  mirror_ = {};
  if (state.empty()) return Status();

  ByteReader in(state);
  TRY_ASSIGN(uint8_t version, RestoreMirror(in, next_offset, mirror_));
  if (version == kStateWithCommitsVersion) {
    fields::Reader pending(in.Sized());
    pending(pending_);
    version = in.Big<uint8_t>();
    if (!in.ok() || !pending.AtEnd() || pending_.is_unused()) return Damaged();
  }
  if (version == kStateWithChunksVersion) {
    std::optional<bucket::BucketState> chunks = bucket::BucketState::Decode(in.Sized());
    version = in.Big<uint8_t>();
    if (!in.ok() || !chunks || chunks->index().end_offset > next_offset) return Damaged();
    chunks_ = *std::move(chunks);
  }
  if (version == kStateWithQueuesVersion) {
    std::optional<queues::QueueStates> queues =
        queues::QueueStates::Decode(in.Sized(), next_offset);
    version = in.Big<uint8_t>();
    if (!in.ok() || !queues) return Damaged();
    queues_ = *std::move(queues);
  }
  if (version == kStateWithDeletedRecordsEndVersion) {
    deleted_records_end_offset_ = std::min(in.Varint(), log_start_offset);
    version = in.Big<uint8_t>();
    if (!in.ok() || deleted_records_end_offset_ < 0) return Damaged();
  }
  if (version == kCompactedStateVersion) {
    fields::Reader compacted(in.Sized());
    compacted(compaction_);
    const CleanPoints points = compaction_.points();
    version = in.Big<uint8_t>();
    if (!in.ok() || !compacted.AtEnd() || points.clean_point <= 0 ||
        points.clean_point > next_offset || points.delete_horizon > points.clean_point) {
      return Damaged();
    }
  }
  return RestoreLog(version, in);
}

/// The first two forms, which the later ones end with.
Status PartitionState::RestoreLog(uint8_t version, ByteReader& in) {
  const int64_t next_offset = high_watermark_;
  if (version != kStateVersion && version != kStateWithTransactionsVersion) {
    return Error{ErrorCode::kUnsupportedVersion,
                 "a partition's checkpoint has format version " + std::to_string(version) +
                     ", which this program does not know; run the version that wrote it"};
  }
  const uint64_t epochs = in.UnsignedVarint();
  for (uint64_t i = 0; i < epochs && in.ok(); ++i) {
    const raft::Term term = in.UnsignedVarint();
    epochs_.push_back({term, in.Varint()});
  }
  const uint64_t peaks = in.UnsignedVarint();
  for (uint64_t i = 0; i < peaks && in.ok(); ++i) {
    const int64_t base_offset = in.Varint();
    peaks_.push_back({base_offset, in.Varint()});
  }
  TRY(producers_.DecodeFrom(&in));
  has_transactions_ = version == kStateWithTransactionsVersion;
  if (!has_transactions_) return in.AtEnd() ? Status() : Damaged();
  fields::Reader rest(in.Take(in.remaining()));
  rest(records_end_offset_), rest(last_abort_offset_);
  transactions_.DecodeFrom(&rest);
  const bool fits = std::ranges::all_of(transactions_.all(), [next_offset](const auto& open) {
    return open.second.first_offset < next_offset;
  });
  return rest.AtEnd() && fits ? Status() : Damaged();
}

}  // namespace jangada::server
