// Records and offsets out: fetches with their long polls, and the searches for offsets.
#include <algorithm>
#include <utility>

#include "server/partition/partition.h"
#include "server/partition/retention.h"
#include "storage/cleaner/cleaned_entries.h"
#include "storage/record_batch/record_batch.h"

namespace jangada::server {
namespace {

constexpr int64_t kLongestWaitUs = 3'600'000'000;  // an hour; also keeps sums from overflowing
constexpr size_t kScanBytes = 1 << 20;             // read at once while looking for a timestamp

size_t PayloadBytes(const std::vector<raft::Entry>& entries) {
  size_t bytes = 0;
  for (const raft::Entry& entry : entries) bytes += entry.payload.size();
  return bytes;
}

int64_t EndOf(const raft::Entry& entry) { return entry.base_offset + entry.record_count; }

}  // namespace

Error Partition::Gone() {
  return {ErrorCode::kShuttingDown, "the partition was closed on this node; try another one"};
}

void Partition::Read(FetchRequest request, Callback<Result<FetchResult>> done) {
  if (SendToFollower(request, done)) return;
  const int64_t wait_us = std::clamp<int64_t>(request.max_wait_us, 0, kLongestWaitUs);
  StartFetch({.offset = request.offset,
              .max_bytes = request.max_bytes,
              .at_least_one_batch = request.at_least_one_batch,
              .min_bytes = std::min(request.min_bytes, request.max_bytes),
              .deadline_us = context_.executor.NowUs() + wait_us,
              .abandoned = std::move(request.abandoned),
              .read_committed = request.read_committed,
              .done = std::move(done),
              .follower_log = request.follower_may_serve ? std::optional(replica_.log_generation())
                                                         : std::nullopt});
}

// ---- fetch ----

/// A consumer that hears it begins anew, so only a leader says it.
Error Partition::OutOfRange(int64_t offset) const {
  if (!replica_.IsReadyLeader()) return AskTheLeader();
  return {ErrorCode::kOffsetOutOfRange, "offset " + std::to_string(offset) +
                                            " is not in the partition, which holds offsets " +
                                            std::to_string(state_.log_start_offset()) + " to " +
                                            std::to_string(state_.high_watermark()) + " (the end)"};
}

int64_t Partition::EndFor(const Fetch& fetch) const {
  return fetch.read_committed ? state_.last_stable_offset() : state_.high_watermark();
}

Partition::Waiters& Partition::WaitersFor(const Fetch& fetch) {
  return fetch.read_committed ? stable_waiters_ : waiters_;
}

void Partition::StartFetch(Fetch fetch) {
  if (in_trash_) return fetch.done(Gone());
  if (const Status serves = CheckServes(fetch); !serves.ok()) return fetch.done(serves.error());
  if (fetch.offset < state_.log_start_offset()) return fetch.done(OutOfRange(fetch.offset));
  if (fetch.offset > state_.high_watermark()) return StartFetchBeyondEnd(std::move(fetch));
  const bool wants_nothing = fetch.max_bytes == 0 && !fetch.at_least_one_batch;
  if (wants_nothing) return AnswerFetch(std::move(fetch), {});
  if (fetch.offset >= EndFor(fetch)) return OnFetched(std::move(fetch), std::vector<raft::Entry>());
  fetch.cleaned = replica_.cleaning().mark().clean_point;
  fetch.revision = replica_.cleaning().revision();
  const int64_t offset = fetch.offset;
  const size_t max_bytes = fetch.max_bytes;
  replica_.ReadOffset(offset, max_bytes,
                      [this, alive = std::weak_ptr<bool>(life_),
                       fetch = std::move(fetch)](Result<std::vector<raft::Entry>> read) mutable {
                        if (alive.expired()) return fetch.done(Gone());
                        OnFetched(std::move(fetch), std::move(read));
                      });
}

/// Whoever was replaced and does not know it misses what others have acknowledged since. And a
/// consumer that is told "out of range" begins anew: it must hear that only of who surely leads.
void Partition::StartFetchBeyondEnd(Fetch fetch) {
  if (!replica_.IsReadyLeader()) return AwaitOffset(std::move(fetch));
  replica_.ReadBarrier([this, alive = std::weak_ptr<bool>(life_),
                        fetch = std::move(fetch)](const Status& barrier) mutable {
    if (!barrier.ok()) return fetch.done(barrier.error());
    if (alive.expired()) return fetch.done(Gone());
    if (fetch.offset > state_.high_watermark()) return fetch.done(OutOfRange(fetch.offset));
    StartFetch(std::move(fetch));
  });
}

void Partition::OnFetched(Fetch fetch, Result<std::vector<raft::Entry>> read) {
  if (in_trash_) return fetch.done(Gone());
  if (const Status serves = CheckServes(fetch); !serves.ok()) return fetch.done(serves.error());
  if (fetch.offset < state_.log_start_offset()) return fetch.done(OutOfRange(fetch.offset));
  if (!read.ok()) return fetch.done(replica_.IsReadyLeader() ? read.error() : AskTheLeader());
  const int64_t end = EndFor(fetch);
  if (fetch.offset >= end) read->clear();
  while (!read->empty() && read->back().base_offset >= end) read->pop_back();
  // Some clients ask for ever where a thinned batch has no record for them.
  if (!read->empty() && storage::EndOfRecords(read->front()) <= fetch.offset) {
    fetch.offset = EndOf(read->front());
    read->erase(read->begin());
    if (read->empty()) return StartFetch(std::move(fetch));
  }
  const size_t bytes = PayloadBytes(*read);
  const bool has_gaps = state_.compaction().points().clean_point > 0;
  const bool at_end = read->empty() ? fetch.offset >= end || has_gaps : EndOf(read->back()) >= end;
  const bool may_wait =
      context_.executor.NowUs() < fetch.deadline_us && !WaitersFor(fetch).fetches.full();
  if (bytes < fetch.min_bytes && at_end && may_wait) {
    const size_t missing = fetch.min_bytes - bytes;
    return WaitForMore(std::move(fetch), missing);
  }
  AnswerFetch(std::move(fetch), *read);
}

void Partition::WaitForMore(Fetch fetch, size_t missing_bytes) {
  fetch.deadline_us = DeadlineFor(fetch);
  const int64_t deadline_us = fetch.deadline_us;
  // Bytes applied and not yet told to the waiters are in what was read: they must not be counted
  // again.
  std::shared_ptr<const CancellationToken> abandoned = fetch.abandoned;
  Waiters& waiters = WaitersFor(fetch);
  waiters.fetches.Add(missing_bytes + waiters.untold_bytes, deadline_us, std::move(abandoned),
                      [this, fetch = std::move(fetch)](FetchWaiters::Wake reason) mutable {
                        if (fetch.IsAbandoned()) return AnswerNobody(std::move(fetch));
                        if (reason == FetchWaiters::Wake::kTimeUp) fetch.deadline_us = 0;
                        StartFetch(std::move(fetch));  // also says why this replica serves no more
                      });
}

void Partition::AnswerFetch(Fetch fetch, const std::vector<raft::Entry>& entries) {
  FetchResult result{.batches = {},
                     .high_watermark = state_.high_watermark(),
                     .log_start_offset = state_.log_start_offset(),
                     .last_stable_offset = state_.last_stable_offset()};
  ++fetched_.fetches;
  fetched_.fetched_batches += entries.size();
  fetched_.fetched_bytes += PayloadBytes(entries);
  if (!replica_.IsReadyLeader()) NoteFollowerRead(PayloadBytes(entries));
  result.batches.reserve(entries.size());
  for (const raft::Entry& entry : entries) {
    if (!fetch.at_least_one_batch && entry.payload.size() > fetch.max_bytes) break;
    result.batches.push_back({.base_offset = entry.base_offset,
                              .leader_epoch = static_cast<int32_t>(entry.term),
                              .bytes = entry.payload});
  }
  if (!fetch.read_committed || result.batches.empty() ||
      fetch.offset > state_.last_abort_offset()) {
    return fetch.done(std::move(result));
  }
  const int64_t end_offset = EndOf(entries[result.batches.size() - 1]);
  AnswerWithAborted(std::move(fetch), std::move(result), end_offset);
}

void Partition::AnswerWithAborted(Fetch fetch, FetchResult result, int64_t end_offset) {
  const int64_t offset = fetch.offset;
  ReadAborted(offset, end_offset,
              [this, alive = std::weak_ptr<bool>(life_), fetch = std::move(fetch),
               result = std::move(result)](
                  const Result<std::vector<storage::AbortedTransaction>>& aborted) mutable {
                if (alive.expired()) return fetch.done(Gone());
                // Meanwhile the store may have dropped the rows, with the log or with its
                // beginning.
                if (const Status serves = CheckServes(fetch); !serves.ok()) {
                  return fetch.done(serves.error());
                }
                if (fetch.offset < state_.log_start_offset())
                  return fetch.done(OutOfRange(fetch.offset));
                if (!aborted.ok()) {
                  return fetch.done(replica_.IsReadyLeader() ? aborted.error() : AskTheLeader());
                }
                if (MayHaveLostAborts(fetch)) return StartFetch(std::move(fetch));
                for (const storage::AbortedTransaction& one : *aborted) {
                  result.aborted.push_back({one.producer_id, one.first_offset});
                }
                fetch.done(std::move(result));
              });
}

void Partition::AnswerNobody(Fetch fetch) {
  fetch.done(Error{ErrorCode::kTimeout, "the fetch was cancelled before there were records"});
}

// ---- list offsets ----

ListedOffset Partition::Listed(int64_t offset, int64_t timestamp_ms) const {
  raft::Term epoch = state_.EpochOf(offset);
  if (epoch == 0) epoch = replica_.status().term;
  return {offset, timestamp_ms, static_cast<int32_t>(epoch)};
}

/// `done`, with what is told of the partition whatever was asked.
ListDone Partition::WithEnds(ListDone done) const {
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

void Partition::ListOffset(int64_t timestamp_ms, ListDone done) {
  replica_.ReadBarrier([this, alive = std::weak_ptr<bool>(life_), timestamp_ms,
                        done = std::move(done)](const Status& barrier) mutable {
    if (!barrier.ok()) return done(barrier.error());
    if (alive.expired()) return done(Gone());
    done = WithEnds(std::move(done));
    if (timestamp_ms == kLatestOffset) return done(Listed(state_.high_watermark(), -1));
    if (timestamp_ms == kEarliestOffset) return done(Listed(state_.log_start_offset(), -1));
    if (timestamp_ms == kMaxTimestampOffset) return ListMaxTimestamp(std::move(done));
    if (timestamp_ms < 0) {
      return done(Error{ErrorCode::kInvalidArgument,
                        "timestamp " + std::to_string(timestamp_ms) +
                            " is neither a time (0 or more) nor -1, -2 or -3"});
    }
    ListByTime(timestamp_ms, std::move(done));
  });
}

void Partition::ListMaxTimestamp(ListDone done) {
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
  FindGreatest(start, [this, alive = std::weak_ptr<bool>(life_), next = state_.next_peak(),
                       done = std::move(done)](const Result<ListedOffset>& left) mutable {
    if (alive.expired()) return done(Gone());
    if (!left.ok() || !next || left->timestamp_ms >= next->timestamp_ms) return done(left);
    FindGreatest(next->base_offset, std::move(done));
  });
}

/// The record with the greatest timestamp from `offset` on, in the batch that holds it.
void Partition::FindGreatest(int64_t offset, ListDone done) {
  replica_.ReadOffset(offset, 1,
                      [this, alive = std::weak_ptr<bool>(life_), offset, done = std::move(done)](
                          const Result<std::vector<raft::Entry>>& read) mutable {
                        if (alive.expired()) return done(Gone());
                        if (!read.ok()) return done(read.error());
                        if (read->empty()) return done(ListedOffset{});
                        const raft::Entry& entry = read->front();
                        if (storage::IsMarker(entry.payload.view())) return done(ListedOffset{});
                        const auto records =
                            storage::DecodeRecords(entry.payload.view(), entry.base_offset);
                        if (!records.ok()) return done(records.error());
                        ListedOffset best;
                        for (const storage::Record& record : *records) {
                          if (record.offset >= offset && record.timestamp_ms > best.timestamp_ms) {
                            best = Listed(record.offset, record.timestamp_ms);
                          }
                        }
                        done(best);
                      });
}

void Partition::ListByTime(int64_t timestamp_ms, ListDone done) {
  replica_.FindTimestamp(timestamp_ms, [this, alive = std::weak_ptr<bool>(life_), timestamp_ms,
                                        done = std::move(done)](
                                           const Result<storage::OffsetAndTime>& found) mutable {
    if (alive.expired()) return done(Gone());
    if (!found.ok()) return done(found.error());
    if (found->offset >= 0 && found->offset < state_.log_start_offset()) {
      // It was removed, yet lies on the disk still.
      return ScanForTime(state_.log_start_offset(), timestamp_ms, std::move(done));
    }
    if (!HeadersMayUnderstate(0, timestamp_ms, options_.headers_true_from_ms())) {
      return done(found->offset < 0 ? ListedOffset{} : Listed(found->offset, found->timestamp_ms));
    }
    // The index was made from the headers. If the last records before its answer contradict
    // it, only the records can tell.
    constexpr int64_t kProbedOffsets = 8;  // some may be markers
    const int64_t end = found->offset < 0 ? state_.high_watermark() : found->offset;
    ScanForTime(std::max(state_.log_start_offset(), end - kProbedOffsets), timestamp_ms,
                [this, alive, timestamp_ms, end,
                 done = std::move(done)](const Result<ListedOffset>& probed) mutable {
                  if (alive.expired()) return done(Gone());
                  if (!probed.ok() || probed->offset < 0 || probed->offset >= end)
                    return done(probed);
                  ScanForTime(state_.log_start_offset(), timestamp_ms, std::move(done));
                });
  });
}

void Partition::ScanForTime(int64_t from_offset, int64_t timestamp_ms, ListDone done) {
  replica_.ReadOffset(
      from_offset, kScanBytes,
      [this, alive = std::weak_ptr<bool>(life_), from_offset, timestamp_ms,
       done = std::move(done)](const Result<std::vector<raft::Entry>>& read) mutable {
        if (alive.expired()) return done(Gone());
        if (!read.ok()) return done(read.error());
        if (read->empty()) return done(ListedOffset{});
        const bool trusted =
            !HeadersMayUnderstate(0, timestamp_ms, options_.headers_true_from_ms());
        for (const raft::Entry& entry : *read) {
          const auto header = storage::ReadBatchHeader(entry.payload.view());
          if (header.ok() &&
              (header->control() || (trusted && header->max_timestamp_ms < timestamp_ms))) {
            continue;
          }
          const auto records = storage::DecodeRecords(entry.payload.view(), entry.base_offset);
          if (!records.ok()) return done(records.error());
          for (const storage::Record& record : *records) {
            if (record.offset >= from_offset && record.timestamp_ms >= timestamp_ms) {
              return done(Listed(record.offset, record.timestamp_ms));
            }
          }
        }
        ScanForTime(read->back().base_offset + read->back().record_count, timestamp_ms,
                    std::move(done));
      });
}

/// An ended epoch stays as it is. The end of the present one is told by who surely leads: whoever
/// was replaced and does not know it would have consumers believe that records were cut off.
void Partition::FindEpochEnd(int32_t epoch, Callback<Result<EpochEnd>> done) {
  if (const Status ready = replica_.CheckReadyLeader(); !ready.ok()) {
    return done(ready.error());
  }
  const raft::Term current = replica_.status().term;
  if (epoch < 0 || static_cast<raft::Term>(epoch) > current) return done(EpochEnd{});
  const auto asked = static_cast<raft::Term>(epoch);
  if (asked < current) {
    const PartitionState::TermEnd end = state_.EndOf(asked);
    return done(EpochEnd{static_cast<int32_t>(end.term), end.end_offset});
  }
  replica_.ReadBarrier([this, alive = std::weak_ptr<bool>(life_), epoch,
                        done = std::move(done)](const Status& barrier) mutable {
    if (!barrier.ok()) return done(barrier.error());
    if (alive.expired()) return done(Gone());
    done(EpochEnd{epoch, state_.high_watermark()});
  });
}

}  // namespace jangada::server
