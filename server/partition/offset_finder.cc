#include "server/partition/offset_finder.h"

#include <algorithm>
#include <numeric>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/workers.h"
#include "server/partition/bucket/tiered_log.h"
#include "server/partition/retention.h"
#include "storage/record_batch/marker.h"
#include "storage/record_batch/record_batch.h"

namespace jangada::server {
namespace {

constexpr size_t kScanBytes = 1 << 20;  // read at once while looking for a timestamp

using Entries = std::vector<raft::Entry>;

// A batch may expand to many megabytes, so the workers run these three.

/// Of the records from `offset` on.
Result<storage::OffsetAndTime> GreatestIn(const raft::Entry& entry, int64_t offset) {
  TRY_ASSIGN(const auto records, storage::DecodeRecords(entry.payload.view(), entry.base_offset));
  storage::OffsetAndTime best{.offset = -1, .timestamp_ms = -1};
  for (const storage::Record& record : records) {
    if (record.offset >= offset && record.timestamp_ms > best.timestamp_ms) {
      best = {.offset = record.offset, .timestamp_ms = record.timestamp_ms};
    }
  }
  return best;
}

Result<TimePeak> PeakIn(const Entries& entries, int64_t log_start_offset, TimePeak best) {
  for (const raft::Entry& entry : entries) {
    const auto header = storage::ReadBatchHeader(entry.payload.view());
    if (!header.ok() || header->control() || header->record_count == 0) continue;
    TimePeak peak{entry.base_offset, header->max_timestamp_ms};
    if (entry.base_offset < log_start_offset) {
      TRY_ASSIGN(const storage::OffsetAndTime left, GreatestIn(entry, log_start_offset));
      peak = {log_start_offset, left.timestamp_ms};
    }
    if (peak.timestamp_ms > best.timestamp_ms) best = peak;
  }
  return best;
}

/// The first record from `from_offset` on that is so late; offset -1: there is none.
Result<storage::OffsetAndTime> FirstIn(const Entries& entries, int64_t from_offset,
                                       int64_t timestamp_ms, bool trusts_headers) {
  for (const raft::Entry& entry : entries) {
    const auto header = storage::ReadBatchHeader(entry.payload.view());
    if (header.ok() &&
        (header->control() || (trusts_headers && header->max_timestamp_ms < timestamp_ms))) {
      continue;
    }
    TRY_ASSIGN(const auto records, storage::DecodeRecords(entry.payload.view(), entry.base_offset));
    for (const storage::Record& record : records) {
      if (record.offset >= from_offset && record.timestamp_ms >= timestamp_ms) {
        return storage::OffsetAndTime{.offset = record.offset, .timestamp_ms = record.timestamp_ms};
      }
    }
  }
  return storage::OffsetAndTime{.offset = -1, .timestamp_ms = -1};
}

/// Runs `search` on the workers, where the searches of one topic share a turn. `then` gets its
/// value and `done` on the shard, unless it has failed or the partition is gone.
template <class Search, class Then>
void SearchAside(const PartitionCore& core, Search search, OffsetFinder::Done done, Then then) {
  RunAside(core.options().workers, CallerKeyOf(core.where().topic), core.executor(),
           std::move(search),
           [lifetime = core.lifetime().watch(), done = std::move(done),
            then](const auto& found) mutable {
             if (lifetime.has_ended()) return done(PartitionClosed());
             if (!found.ok()) return done(found.error());
             then(*found, std::move(done));
           });
}

}  // namespace

ListedOffset OffsetFinder::Listed(int64_t offset, int64_t timestamp_ms) const {
  raft::Term epoch = state_.EpochOf(offset);
  if (epoch == 0) epoch = replica_.status().term;
  return {offset, timestamp_ms, static_cast<int32_t>(epoch)};
}

/// `done`, with what is told of the partition whatever was asked.
OffsetFinder::Done OffsetFinder::WithEnds(Done done) const {
  return [stable = state_.last_stable_offset(), records_end = state_.records_end_offset(),
          deleted_end = state_.deleted_records_end_offset(),
          done = std::move(done)](Result<ListedOffset> listed) mutable {
    if (listed.ok()) {
      listed->last_stable_offset = stable;
      listed->records_end_offset = records_end;
      listed->deleted_records_end_offset = deleted_end;
    }
    done(std::move(listed));
  };
}

void OffsetFinder::ListOffset(int64_t timestamp_ms, Done done) {
  replica_.ReadBarrier([this, lifetime = core_.lifetime().watch(), timestamp_ms,
                        done = std::move(done)](const Status& barrier) mutable {
    if (!barrier.ok()) return done(barrier.error());
    if (lifetime.has_ended()) return done(PartitionClosed());
    done = WithEnds(std::move(done));
    if (timestamp_ms == kLatestOffset) return done(Listed(state_.high_watermark(), -1));
    if (timestamp_ms == kEarliestOffset) return done(Listed(state_.log_start_offset(), -1));
    if (timestamp_ms == kMaxTimestampOffset) return ListMaxTimestamp(std::move(done));
    if (timestamp_ms == kEarliestLocalOffset) return done(Listed(state_.local_start_offset(), -1));
    if (timestamp_ms == kLatestUploadedOffset || timestamp_ms == kEarliestPendingUploadOffset) {
      const bucket::ChunkIndex& index = state_.chunks().index();
      const int64_t offset = index.end_offset - (timestamp_ms == kLatestUploadedOffset ? 1 : 0);
      return done(index.extents.empty() ? ListedOffset{} : Listed(offset, -1));
    }
    if (timestamp_ms < 0) {
      return done(Error{ErrorCode::kInvalidArgument,
                        "timestamp " + std::to_string(timestamp_ms) +
                            " is neither a time (0 or more) nor one of -1 to -6"});
    }
    SeekRemote(state_.log_start_offset(), timestamp_ms, std::move(done));
  });
}

// ---- the greatest timestamp ----

/// After a restore the peaks know nothing of the records that stayed in the bucket.
void OffsetFinder::ListMaxTimestamp(Done done) {
  int64_t remote_ms = -1;
  for (const bucket::Extent& extent : state_.chunks().index().extents) {
    remote_ms = std::max(remote_ms, extent.max_timestamp_ms);
  }
  if (!state_.has_remote_records() || remote_ms < 0 ||
      remote_ms < state_.latest_peak().value_or(TimePeak()).timestamp_ms) {
    return ListPeak(std::move(done));
  }
  SeekRemote(state_.log_start_offset(), remote_ms,
             [this, lifetime = core_.lifetime().watch(), remote_ms,
              done = std::move(done)](const Result<ListedOffset>& found) mutable {
               if (!found.ok() || found->offset >= 0) return done(found);
               if (lifetime.has_ended()) return done(PartitionClosed());
               // That record is deleted.
               if (!state_.chunks().is_restored()) return ListPeak(std::move(done));
               BisectTime({}, remote_ms, std::move(done));
             });
}

/// The greatest timestamp is at least that of `best`, and below `too_late_ms`.
void OffsetFinder::BisectTime(ListedOffset best, int64_t too_late_ms, Done done) {
  if (best.timestamp_ms + 1 >= too_late_ms) return done(best);
  const int64_t middle_ms = std::midpoint(too_late_ms - 1, best.timestamp_ms + 1);
  SeekRemote(state_.log_start_offset(), middle_ms,
             [=, this, lifetime = core_.lifetime().watch(),
              done = std::move(done)](const Result<ListedOffset>& found) mutable {
               if (!found.ok()) return done(found);
               if (lifetime.has_ended()) return done(PartitionClosed());
               if (found->offset < 0) return BisectTime(best, middle_ms, std::move(done));
               if (found->timestamp_ms >= too_late_ms) return done(found);  // it came meanwhile
               BisectTime(*found, too_late_ms, std::move(done));
             });
}

void OffsetFinder::ListPeak(Done done) {
  const std::optional<TimePeak> peak = state_.latest_peak();
  if (!peak) return done(ListedOffset{});
  const int64_t start = state_.log_start_offset();
  if (const int64_t clean_point = state_.compaction().points().clean_point;
      clean_point > std::max(start, peak->base_offset)) {
    const std::optional<TimePeak> dirty = state_.first_dirty_peak();
    const int64_t end_offset = dirty ? dirty->base_offset + 1 : state_.high_watermark();
    return ScanForGreatest(start, end_offset, {}, std::move(done));
  }
  if (peak->base_offset >= start) return FindGreatest(peak->base_offset, std::move(done));
  // What is left of its batch, if anything, may all be earlier than the next peak.
  FindGreatest(start, [this, lifetime = core_.lifetime().watch(), next = state_.next_peak(),
                       done = std::move(done)](const Result<ListedOffset>& left) mutable {
    if (lifetime.has_ended()) return done(PartitionClosed());
    if (!left.ok() || !next || left->timestamp_ms >= next->timestamp_ms) return done(left);
    FindGreatest(next->base_offset, std::move(done));
  });
}

/// The record with the greatest timestamp from `offset` on, in the batch that holds it.
void OffsetFinder::FindGreatest(int64_t offset, Done done) {
  auto on_read = [this, lifetime = core_.lifetime().watch(), offset,
                  done = std::move(done)](const Result<Entries>& read) mutable {
    if (lifetime.has_ended()) return done(PartitionClosed());
    if (!read.ok()) return done(read.error());
    if (read->empty() || storage::IsMarker(read->front().payload.view())) {
      return done(ListedOffset{});
    }
    SearchAside(
        core_, [entry = read->front(), offset] { return GreatestIn(entry, offset); },
        std::move(done),
        [this](const storage::OffsetAndTime& best, Done then) {
          then(best.offset < 0 ? ListedOffset{} : Listed(best.offset, best.timestamp_ms));
        });
  };
  TieredLog(core_).Read(offset, 1, std::move(on_read));
}

/// Peaks below the clean point may name records that are gone. From `end_offset` on none is greater
/// than the batch before it.
void OffsetFinder::ScanForGreatest(int64_t offset, int64_t end_offset, TimePeak best, Done done) {
  auto on_read = [this, lifetime = core_.lifetime().watch(), end_offset, best,
                  done = std::move(done)](const Result<std::vector<raft::Entry>>& read) mutable {
    if (lifetime.has_ended()) return done(PartitionClosed());
    if (!read.ok()) return done(read.error());
    const int64_t next =
        read->empty() ? end_offset : read->back().base_offset + read->back().record_count;
    SearchAside(
        core_,
        [entries = *read, start = state_.log_start_offset(), best] {
          return PeakIn(entries, start, best);
        },
        std::move(done),
        [this, next, end_offset](const TimePeak& peak, Done then) {
          if (next < end_offset) return ScanForGreatest(next, end_offset, peak, std::move(then));
          if (peak.timestamp_ms < 0) return then(ListedOffset{});
          FindGreatest(std::max(peak.base_offset, state_.log_start_offset()), std::move(then));
        });
  };
  TieredLog(core_).Read(std::max(offset, state_.log_start_offset()), kScanBytes,
                        std::move(on_read));
}

// ---- by time ----

/// No record below `offset` is so late. The index and the footers lead to the block that has one.
void OffsetFinder::SeekRemote(int64_t offset, int64_t timestamp_ms, Done done) {
  if (!state_.IsRemote(offset)) return ListByTime(timestamp_ms, std::move(done));
  TieredLog(core_).SeekTime(
      offset, timestamp_ms,
      [this, lifetime = core_.lifetime().watch(), timestamp_ms,
       end = state_.chunks().index().end_offset,
       done = std::move(done)](const Result<std::optional<int64_t>>& found) mutable {
        if (lifetime.has_ended()) return done(PartitionClosed());
        if (!found.ok()) return done(found.error());
        const int64_t from = std::max(found->value_or(end), state_.log_start_offset());
        if (!state_.IsRemote(from)) return ListByTime(timestamp_ms, std::move(done));
        ScanForTime(from, timestamp_ms, std::move(done));
      });
}

/// In the local log.
void OffsetFinder::ListByTime(int64_t timestamp_ms, Done done) {
  replica_.FindTimestamp(timestamp_ms, [this, lifetime = core_.lifetime().watch(), timestamp_ms,
                                        start = state_.local_start_offset(),
                                        done = std::move(done)](
                                           const Result<storage::OffsetAndTime>& found) mutable {
    if (lifetime.has_ended()) return done(PartitionClosed());
    // Meanwhile both the log's start and the local start may have moved.
    if (const int64_t from = std::max(start, state_.log_start_offset()); state_.IsRemote(from)) {
      return SeekRemote(from, timestamp_ms, std::move(done));
    }
    if (!found.ok()) return done(found.error());
    if (found->offset >= 0 && found->offset < state_.local_start_offset()) {
      // It was removed, yet lies on the disk still.
      return ScanForTime(state_.local_start_offset(), timestamp_ms, std::move(done));
    }
    if (!HeadersMayUnderstate(0, timestamp_ms, core_.options().headers_true_from_ms())) {
      return done(found->offset < 0 ? ListedOffset{} : Listed(found->offset, found->timestamp_ms));
    }
    // The index was made from the headers. If the last records before its answer contradict
    // it, only the records can tell.
    constexpr int64_t kProbedOffsets = 8;  // some may be markers
    const int64_t end = found->offset < 0 ? state_.high_watermark() : found->offset;
    ScanForTime(std::max(state_.local_start_offset(), end - kProbedOffsets), timestamp_ms,
                [this, lifetime, timestamp_ms, end,
                 done = std::move(done)](const Result<ListedOffset>& probed) mutable {
                  if (lifetime.has_ended()) return done(PartitionClosed());
                  if (!probed.ok() || probed->offset < 0 || probed->offset >= end)
                    return done(probed);
                  ScanForTime(state_.local_start_offset(), timestamp_ms, std::move(done));
                });
  });
}

void OffsetFinder::ScanForTime(int64_t from_offset, int64_t timestamp_ms, Done done) {
  TieredLog(core_).Read(
      from_offset, kScanBytes,
      [this, lifetime = core_.lifetime().watch(), from_offset, timestamp_ms,
       done = std::move(done)](const Result<std::vector<raft::Entry>>& read) mutable {
        if (lifetime.has_ended()) return done(PartitionClosed());
        if (from_offset < state_.log_start_offset()) {  // the read may lack what follows the start
          return SeekRemote(state_.log_start_offset(), timestamp_ms, std::move(done));
        }
        if (!read.ok()) return done(read.error());
        if (read->empty()) return done(ListedOffset{});
        const bool trusted =
            !HeadersMayUnderstate(0, timestamp_ms, core_.options().headers_true_from_ms());
        const int64_t next = read->back().base_offset + read->back().record_count;
        SearchAside(
            core_,
            [entries = *read, from_offset, timestamp_ms, trusted] {
              return FirstIn(entries, from_offset, timestamp_ms, trusted);
            },
            std::move(done),
            [this, next, timestamp_ms, was_remote = state_.IsRemote(from_offset)](
                const storage::OffsetAndTime& first, Done then) {
              if (first.offset >= 0) return then(Listed(first.offset, first.timestamp_ms));
              const int64_t from = std::max(next, state_.log_start_offset());
              if (was_remote) return SeekRemote(from, timestamp_ms, std::move(then));
              ScanForTime(from, timestamp_ms, std::move(then));
            });
      });
}

// ---- epochs ----

/// An ended epoch stays as it is. Only a confirmed leader tells the end of the present one: a
/// leader that was replaced without knowing it would have consumers believe that records were cut
/// off.
void OffsetFinder::FindEpochEnd(int32_t epoch, Callback<Result<EpochEnd>> done) {
  if (const Status ready = replica_.CheckReadyLeader(); !ready.ok()) {
    return done(ready.error());
  }
  const raft::Term current = replica_.status().term;
  if (epoch < 0 || static_cast<raft::Term>(epoch) > current) return done(EpochEnd{});
  const auto asked = static_cast<raft::Term>(epoch);
  // An epoch of the source: a consumer that read further there than the copy reached goes back.
  if (asked < std::min(current, core_.config().mirror_first_term)) {
    const int64_t promoted_at = state_.mirror().promoted_at;
    return done(EpochEnd{epoch, promoted_at < 0 ? state_.high_watermark() : promoted_at});
  }
  if (asked < current) {
    const PartitionState::TermEnd end = state_.EndOf(asked);
    return done(EpochEnd{static_cast<int32_t>(end.term), end.end_offset});
  }
  replica_.ReadBarrier([this, lifetime = core_.lifetime().watch(), epoch,
                        done = std::move(done)](const Status& barrier) mutable {
    if (!barrier.ok()) return done(barrier.error());
    if (lifetime.has_ended()) return done(PartitionClosed());
    done(EpochEnd{epoch, state_.high_watermark()});
  });
}

}  // namespace jangada::server
