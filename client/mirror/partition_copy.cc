#include "client/mirror/partition_copy.h"

#include <algorithm>
#include <functional>

#include "client/mirror/records.h"
#include "server/cluster/mirror_state.h"
#include "storage/record_batch/record_batch.h"

namespace jangada::client::mirror {

void PartitionCopy::Update(const FollowedTopic& topic, std::optional<int64_t> offsets_us) {
  topic_ = topic;
  if (std::exchange(offsets_us_, offsets_us) != offsets_us) report_at_us_ = 0;
}

/// A source that comes back empty from a restore or a recovery looks like one that was trimmed to
/// its end, also after it has taken new records. Retention explains that only for expired records.
/// Kafka Streams empties its repartition topics all the time, and gives them no retention.
bool PartitionCopy::MayHaveLostRecords(const Ends& ends) const {
  if (!ends.last_record) return false;
  // On the way back, the new source lacks what this cluster has kept for it before.
  const int64_t doubted = has_new_source_ ? ends.copy.start_offset() : ends.last_record->offset;
  if (doubted >= ends.source_start) return false;
  const int64_t timestamp_ms = ends.last_record->timestamp_ms;
  const bool has_expired = topic_.retention_ms >= 0 && timestamp_ms >= 0 &&
                           ends.date_ms - timestamp_ms > topic_.retention_ms;
  return !has_expired && !where_.topic.ends_with("-repartition");
}

void PartitionCopy::Resume(const Ends& ends) {
  if (ends.copy.has_diverged_at()) {
    progress_.end_offset = -1;
    progress_.stop_reason = server::DivergedReason(ends.copy.diverged_at());
    return;
  }
  start_ = ends.copy.start_offset();
  end_ = ends.copy.end_offset();
  progress_.source_end = ends.source_end;
  if (ends.source_end < end_) {
    return Diverge(ends.source_end,
                   "the source ends there, and the copy at " + std::to_string(end_));
  }
  if (ends.source_end < from_) {
    progress_.stop_reason =
        "--from lies beyond the source's end, " + std::to_string(ends.source_end);
    return;
  }
  progress_.start_offset = std::max(ends.source_start, from_);
  progress_.kept_end = std::max(
      {progress_.kept_end, ends.copy.kept_end(), MayHaveLostRecords(ends) ? ends.source_start : 0});
  const int64_t compared_from =
      ends.last_record ? ends.last_record->offset : ends.copy.records_end_offset();
  position_ = std::max({compared_from, start_, progress_.start_offset});
  unmatched_.reset();
  if (ends.last_record && ends.last_record->offset == position_) {
    unmatched_ = LastRecord{position_, DigestOf(*ends.last_record)};
  }
  report_at_us_ = 0;
}

Status PartitionCopy::Compare(const Bytes& batch) {
  TRY_ASSIGN(const std::vector<Record> records, RecordsOf(batch));
  for (const Record& record : records) {
    if (record.offset < position_) continue;
    if (!unmatched_ || unmatched_->offset != record.offset) {
      Diverge(record.offset, "the source has a record there that does not fit the copy");
      break;
    }
    if (unmatched_->digest != DigestOf(record)) {
      Diverge(record.offset, "the source has another record there");
      break;
    }
    unmatched_.reset();
  }
  return {};
}

std::optional<ImportPart> PartitionCopy::OnFetched(const CommittedPiece& piece, int64_t asked_us,
                                                   int64_t now_us) {
  progress_.source_end = piece.high_watermark;
  progress_.start_offset = std::max(piece.start_offset, from_);
  if (!piece.obstacle.empty() && piece.next_offset == position_) {
    progress_.stop_reason =
        piece.obstacle + "; let the copy begin behind it with --from " + NameOf(where_) + "=OFFSET";
    return std::nullopt;
  }
  ImportPart part = ProbeOf(where_, topic_.mirror_id);
  size_t bytes = 0;
  for (const Bytes& batch : piece.batches) bytes += batch.size();
  part.mutable_batches()->reserve(bytes);
  for (const Bytes& batch : piece.batches) {
    if (storage::ReadBatchHeader(batch.view())->base_offset >= end_) {
      part.mutable_batches()->append(batch.view());
    } else if (const Status read = Compare(batch); !read.ok()) {
      Fail(read.error(), now_us);
    }
    if (MustResume() || !progress_.stop_reason.empty()) return std::nullopt;
  }
  if (unmatched_ && piece.next_offset > unmatched_->offset) {
    if (!topic_.is_compacted) {
      Diverge(unmatched_->offset, "the source has no committed record there");
      return std::nullopt;
    }
    unmatched_.reset();  // what compaction has removed proves nothing
  }
  const bool has_read = piece.next_offset > position_;
  position_ = std::min(piece.next_offset, std::max(position_, end_));
  if (position_ < end_) return std::nullopt;
  // The source may begin inside a batch, which must arrive before the copy's end passes its start.
  const bool moves_end = has_read || position_ >= piece.high_watermark;
  part.set_expected_end(end_);
  part.set_end_offset(moves_end ? piece.next_offset : end_);
  // A later trim of the source would have deleted the kept records too.
  if (piece.start_offset > progress_.kept_end || std::max(start_, from_) >= progress_.kept_end)
    progress_.kept_end = 0;
  part.set_kept_end(progress_.kept_end);
  part.set_start_offset(
      std::min(progress_.kept_end > 0 ? from_ : progress_.start_offset, part.end_offset()));
  if (part.end_offset() == end_ && part.start_offset() <= start_ && now_us < report_at_us_)
    return std::nullopt;
  AddReport(piece, asked_us, now_us, part);
  sent_end_ = part.end_offset();
  return part;
}

void PartitionCopy::AddReport(const CommittedPiece& piece, int64_t asked_us, int64_t now_us,
                              ImportPart& part) {
  v1::ImportRequest::Report& report = *part.mutable_report();
  report.set_source_end_offset(piece.high_watermark);
  report.set_has_gaps(piece.has_gaps);
  if (offsets_us_) report.set_offsets_ago_ms((now_us - *offsets_us_) / 1000);
  if (!goal_ || part.end_offset() >= piece.high_watermark)
    goal_ = SourceEnd{piece.high_watermark, asked_us};
  if (part.end_offset() < goal_->offset) return;
  report.set_complete_ago_ms((now_us - goal_->seen_us) / 1000);
  goal_.reset();
}

void PartitionCopy::OnImported(const v1::ImportResponse::Partition& answer, int64_t now_us) {
  if (!answer.accepted()) {
    return Fail({ErrorCode::kUnavailable, "the copy has another end than this process expects"},
                now_us);
  }
  const v1::MirrorPartition& state = answer.state();
  const int64_t source_start =
      std::max(state.start_offset(), std::min(progress_.kept_end, sent_end_));
  if (end_ > 0 && source_start > end_) progress_.missed_offsets += source_start - end_;
  start_ = state.start_offset();
  // Another process may have appended behind this import, and its records were not compared.
  end_ = std::clamp(state.end_offset(), end_, std::max(end_, sent_end_));
  position_ = std::max(position_, end_);
  has_new_source_ = false;
  progress_.end_offset = end_;
  progress_.late_start = start_ > progress_.start_offset ? start_ : 0;
  progress_.needs_verify = state.needs_verify();
  progress_.failure.clear();
  report_at_us_ = now_us + kReportEveryUs;
  backoff_.Reset();
}

void PartitionCopy::Fail(const Error& error, int64_t now_us) {
  position_ = -1;
  progress_.failure = error.message;
  retry_at_us_ = now_us + backoff_.NextUs();
}

void PartitionCopy::OnLeaderChanged() {
  position_ = -1;
  retry_at_us_ = 0;
  progress_.end_offset = -1;
}

void PartitionCopy::Diverge(int64_t offset, const std::string& how) {
  progress_.end_offset = -1;
  progress_.stop_reason = server::DivergedReason(offset, how);
  v1::ImportRequest::Divergence& divergence = progress_.divergence.emplace();
  divergence.set_offset(offset);
  divergence.set_generation(topic_.generation);
  must_confirm_leader_ = true;
}

void PartitionCopy::OnLeaderConfirmed(const Status& confirmed, int64_t now_us) {
  must_confirm_leader_ = false;
  if (confirmed.ok()) return;
  progress_.stop_reason.clear();
  progress_.divergence.reset();
  Fail({confirmed.error().code,
        "the source seems to differ from the copy, but " + confirmed.error().message},
       now_us);
}

}  // namespace jangada::client::mirror
