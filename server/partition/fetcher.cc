#include "server/partition/fetcher.h"

#include <algorithm>
#include <utility>

#include "server/partition/bucket/tiered_log.h"
#include "storage/cleaner/cleaned_entries.h"
#include "storage/record_batch/imported.h"

namespace jangada::server {
namespace {

constexpr int64_t kLongestWaitUs = 3'600'000'000;  // an hour; also keeps sums from overflowing
/// A reader that comes from the leader may be a moment ahead of the follower.
constexpr int64_t kCatchUpUs = 500'000;

constexpr int64_t kBucketPatienceUs = 5'000'000;  // see FetchRequest::awaits_bucket
constexpr int64_t kAskGateAgainUs = 250'000;

size_t PayloadBytes(const std::vector<raft::Entry>& entries) {
  size_t bytes = 0;
  for (const raft::Entry& entry : entries) bytes += entry.payload.size();
  return bytes;
}

int64_t EndOf(const raft::Entry& entry) { return entry.base_offset + entry.record_count; }

/// Leaves out the holes of a mirror. If nothing else was read, it returns where reading goes on.
std::optional<int64_t> DropImportedHoles(std::vector<raft::Entry>& entries) {
  if (entries.empty()) return std::nullopt;
  const int64_t end = EndOf(entries.back());
  std::erase_if(entries, [](const raft::Entry& entry) {
    return storage::IsImportedHole(entry.payload.view());
  });
  return entries.empty() ? std::optional(end) : std::nullopt;
}

Error AskTheLeader() {
  return {ErrorCode::kNotLeader, "this follower cannot serve these records now; ask the leader"};
}

Error FetchCancelled() {
  return {ErrorCode::kTimeout, "the fetch was cancelled before there were records"};
}

}  // namespace

Fetcher::Fetcher(const PartitionCore& core)
    : core_(core),
      watchers_(core.options().max_fetch_waiters),
      aborts_(core),
      waiters_{.fetches = {core.executor(), core.options().max_fetch_waiters}},
      stable_waiters_{.fetches = {core.executor(), core.options().max_fetch_waiters}} {}

// ---- from a request to its answer ----

void Fetcher::Read(FetchRequest request, Done done) {
  if (auto redirect = RedirectToFollower(request)) return done(std::move(*redirect));
  const int64_t wait_us = std::clamp<int64_t>(request.max_wait_us, 0, kLongestWaitUs);
  StartFetch({.offset = request.offset,
              .max_bytes = request.max_bytes,
              .at_least_one_batch = request.at_least_one_batch,
              .min_bytes = std::min(request.min_bytes, request.max_bytes),
              .deadline_us = core_.executor().NowUs() + wait_us,
              .abandoned = std::move(request.abandoned),
              .read_committed = request.read_committed,
              .awaits_bucket = request.awaits_bucket,
              .downloads = std::move(request.downloads),
              .done = std::move(done),
              .follower_log = request.follower_may_serve ? std::optional(replica_.log_generation())
                                                         : std::nullopt});
}

/// A consumer that hears it begins anew, so only a leader says it.
Error Fetcher::OutOfRange(int64_t offset) const {
  return replica_.IsReadyLeader() ? core_.OutOfRange(offset) : AskTheLeader();
}

int64_t Fetcher::EndFor(const Fetch& fetch) const {
  return fetch.read_committed ? state_.last_stable_offset() : state_.high_watermark();
}

/// It is asked again after each read of the store, whose log may have been replaced meanwhile.
Status Fetcher::CheckServes(const Fetch& fetch) const {
  if (!fetch.follower_log) return replica_.CheckReadyLeader();
  const bool fit = replica_.IsReadyLeader() || replica_.IsFollowerInSync();
  if (fit && fetch.follower_log == replica_.log_generation()) return {};
  return AskTheLeader();
}

void Fetcher::StartFetch(Fetch fetch) {
  if (core_.in_trash()) return fetch.done(PartitionClosed());
  if (const Status serves = CheckServes(fetch); !serves.ok()) return fetch.done(serves.error());
  if (fetch.offset < state_.log_start_offset()) return fetch.done(OutOfRange(fetch.offset));
  if (fetch.offset > state_.high_watermark()) return StartFetchBeyondEnd(std::move(fetch));
  const bool wants_nothing = fetch.max_bytes == 0 && !fetch.at_least_one_batch;
  if (wants_nothing) return AnswerFetch(std::move(fetch), {});
  if (state_.IsRemote(fetch.offset)) return StartRemoteFetch(std::move(fetch));
  if (fetch.offset >= EndFor(fetch)) return OnFetched(std::move(fetch), std::vector<raft::Entry>());
  fetch.cleaned = replica_.cleaning().mark().clean_point;
  fetch.revision = replica_.cleaning().revision();
  const int64_t offset = fetch.offset;
  const size_t max_bytes = fetch.max_bytes;
  replica_.ReadOffset(offset, max_bytes,
                      [this, lifetime = core_.lifetime().watch(),
                       fetch = std::move(fetch)](Result<std::vector<raft::Entry>> read) mutable {
                        if (lifetime.has_ended()) return fetch.done(PartitionClosed());
                        OnFetched(std::move(fetch), std::move(read));
                      });
}

/// A leader that was replaced without knowing it misses what others have acknowledged since. A
/// consumer that is told "out of range" resets its position, so only a confirmed leader says it.
void Fetcher::StartFetchBeyondEnd(Fetch fetch) {
  if (!replica_.IsReadyLeader()) return AwaitOffset(std::move(fetch));
  replica_.ReadBarrier([this, lifetime = core_.lifetime().watch(),
                        fetch = std::move(fetch)](const Status& barrier) mutable {
    if (!barrier.ok()) return fetch.done(barrier.error());
    if (lifetime.has_ended()) return fetch.done(PartitionClosed());
    if (fetch.offset > state_.high_watermark()) return fetch.done(OutOfRange(fetch.offset));
    StartFetch(std::move(fetch));
  });
}

void Fetcher::OnFetched(Fetch fetch, Result<std::vector<raft::Entry>> read) {
  if (core_.in_trash()) return fetch.done(PartitionClosed());
  if (const Status serves = CheckServes(fetch); !serves.ok()) return fetch.done(serves.error());
  if (fetch.offset < state_.log_start_offset()) return fetch.done(OutOfRange(fetch.offset));
  if (state_.IsRemote(fetch.offset)) return StartFetch(std::move(fetch));  // trimmed meanwhile
  if (!read.ok()) return fetch.done(replica_.IsReadyLeader() ? read.error() : AskTheLeader());
  const int64_t end = EndFor(fetch);
  if (fetch.offset >= end) read->clear();
  while (!read->empty() && read->back().base_offset >= end) read->pop_back();
  if (const std::optional<int64_t> behind = DropImportedHoles(*read)) {
    fetch.offset = *behind;
    return StartFetch(std::move(fetch));
  }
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
      core_.executor().NowUs() < fetch.deadline_us && !WaitersFor(fetch).fetches.full();
  if (bytes < fetch.min_bytes && at_end && may_wait) {
    const size_t missing = fetch.min_bytes - bytes;
    return WaitForMore(std::move(fetch), missing);
  }
  AnswerFetch(std::move(fetch), *read);
}

FetchResult Fetcher::ResultOf(const Fetch& fetch, const std::vector<raft::Entry>& entries) {
  FetchResult result{.batches = {},
                     .high_watermark = state_.high_watermark(),
                     .log_start_offset = state_.log_start_offset(),
                     .last_stable_offset = state_.last_stable_offset()};
  ++counters_.fetches;
  counters_.fetched_batches += entries.size();
  counters_.fetched_bytes += PayloadBytes(entries);
  if (!replica_.IsReadyLeader()) NoteFollowerRead(PayloadBytes(entries));
  result.batches.reserve(entries.size());
  for (const raft::Entry& entry : entries) {
    if (!fetch.at_least_one_batch && entry.payload.size() > fetch.max_bytes) break;
    result.batches.push_back({.base_offset = entry.base_offset,
                              .leader_epoch = static_cast<int32_t>(entry.term),
                              .bytes = entry.payload,
                              .is_restored = core_.options().is_restored &&
                                             state_.EpochOf(EndOf(entry) - 1) == kRestoredEpoch});
  }
  return result;
}

void Fetcher::AnswerFetch(Fetch fetch, const std::vector<raft::Entry>& entries) {
  FetchResult result = ResultOf(fetch, entries);
  if (!fetch.read_committed || result.batches.empty() ||
      fetch.offset > state_.last_abort_offset()) {
    return fetch.done(std::move(result));
  }
  const int64_t end_offset = EndOf(entries[result.batches.size() - 1]);
  AnswerWithAborted(std::move(fetch), std::move(result), end_offset);
}

void Fetcher::AnswerWithAborted(Fetch fetch, FetchResult result, int64_t end_offset) {
  const int64_t offset = fetch.offset;
  aborts_.Find(offset, end_offset,
               [this, lifetime = core_.lifetime().watch(), fetch = std::move(fetch),
                result = std::move(result)](
                   const Result<std::vector<storage::AbortedTransaction>>& aborted) mutable {
                 if (lifetime.has_ended()) return fetch.done(PartitionClosed());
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
                 if (MayHaveLostAborts(fetch) || state_.IsRemote(fetch.offset)) {
                   return StartFetch(std::move(fetch));
                 }
                 for (const storage::AbortedTransaction& one : *aborted) {
                   result.aborted.push_back({one.producer_id, one.first_offset});
                 }
                 fetch.done(std::move(result));
               });
}

/// The rows of aborted transactions are read after the entries. A pass may have removed one in
/// between only if the entries were not clean up to the delete horizon.
bool Fetcher::MayHaveLostAborts(const Fetch& fetch) const {
  const int64_t horizon = state_.compaction().points().delete_horizon;
  return std::max(fetch.offset, fetch.cleaned) < horizon &&
         replica_.cleaning().HasRewrittenSince(fetch.revision);
}

// ---- records that only the bucket holds ----

void Fetcher::StartRemoteFetch(Fetch fetch) {
  const int64_t wait_us = std::max<int64_t>(0, fetch.deadline_us - core_.executor().NowUs()) +
                          (fetch.awaits_bucket ? kBucketPatienceUs : 0);
  const int64_t offset = fetch.offset;
  const size_t max_bytes = fetch.max_bytes;
  bucket::RemoteReader reader{fetch.downloads, fetch.abandoned};
  TieredLog(core_).ReadRemote(
      offset, max_bytes, wait_us,
      [this, lifetime = core_.lifetime().watch(), end = state_.chunks().index().end_offset,
       fetch = std::move(fetch)](Result<bucket::RemoteRecords> read) mutable {
        if (lifetime.has_ended()) return fetch.done(PartitionClosed());
        OnRemoteRead(std::move(fetch), std::move(read), end);
      },
      std::move(reader));
}

void Fetcher::RetryRemoteFetch(Fetch fetch) {
  const int64_t pause_us = std::min(kAskGateAgainUs, fetch.deadline_us - core_.executor().NowUs());
  core_.executor().After(std::max<int64_t>(pause_us, 0), [this, lifetime = core_.lifetime().watch(),
                                                          fetch = std::move(fetch)]() mutable {
    if (lifetime.has_ended()) return fetch.done(PartitionClosed());
    if (fetch.IsAbandoned()) return fetch.done(FetchCancelled());
    StartFetch(std::move(fetch));
  });
}

/// A failure is never "out of range": a consumer would begin anew, and skip the records.
void Fetcher::OnRemoteRead(Fetch fetch, Result<bucket::RemoteRecords> read, int64_t chunks_end) {
  if (core_.in_trash()) return fetch.done(PartitionClosed());
  if (const Status serves = CheckServes(fetch); !serves.ok()) return fetch.done(serves.error());
  if (fetch.offset < state_.log_start_offset()) return fetch.done(OutOfRange(fetch.offset));
  if (!read.ok() && read.error().code == ErrorCode::kIoError && fetch.awaits_bucket) {
    read = Error{ErrorCode::kUnavailable, read.error().message};
  }
  if (!read.ok()) return fetch.done(replica_.IsReadyLeader() ? read.error() : AskTheLeader());
  std::vector<raft::Entry>& entries = read->entries;
  if (read->is_deferred && core_.executor().NowUs() < fetch.deadline_us) {
    return RetryRemoteFetch(std::move(fetch));
  }
  if (read->is_pending && !read->is_deferred && fetch.awaits_bucket) {
    return fetch.done(Error{ErrorCode::kUnavailable, "the bucket is slow to answer; try again"});
  }
  if (const std::optional<int64_t> behind = DropImportedHoles(entries)) {
    fetch.offset = *behind;
    return StartFetch(std::move(fetch));
  }
  // The topic was compacted once, and has no record here.
  if (!read->is_pending &&
      (entries.empty() || storage::EndOfRecords(entries.front()) <= fetch.offset)) {
    fetch.offset = entries.empty() ? chunks_end : EndOf(entries.front());
    return StartFetch(std::move(fetch));
  }
  FetchResult result = ResultOf(fetch, entries);
  if (read->is_pending) result.next_offset = fetch.offset;
  if (fetch.read_committed && !result.batches.empty()) {
    for (const storage::AbortedTransaction& one : read->aborted) {
      result.aborted.push_back({one.producer_id, one.first_offset});
    }
  }
  fetch.done(std::move(result));
}

// ---- idle partitions ----

LogEnds Fetcher::ends() const {
  return {.log_start_offset = state_.log_start_offset(),
          .last_stable_offset = state_.last_stable_offset(),
          .high_watermark = state_.high_watermark()};
}

std::optional<LogEnds> Fetcher::EndsIfIdle(const ReadPosition& position) {
  if (!leader_ends_) {
    if (core_.in_trash() || core_.is_restoring()) return std::nullopt;
    if (replica_.IsReadyLeader()) leader_ends_ = ends();
  }
  if (leader_ends_) {
    if (position.leader_epoch >= 0 && position.leader_epoch != leader_epoch_) return std::nullopt;
  } else {
    if (!position.follower_may_serve || !replica_.IsFollowerInSync()) return std::nullopt;
    replica_.ExpectReaders();
  }
  const LogEnds now = leader_ends_ ? *leader_ends_ : ends();
  const int64_t end = position.read_committed ? now.last_stable_offset : now.high_watermark;
  const bool is_idle = std::max(end, now.log_start_offset) <= position.offset &&
                       position.offset <= now.high_watermark;
  return is_idle ? std::optional(now) : std::nullopt;
}

bool Fetcher::Watch(const ReadPosition& position, LogWatcher* watcher) {
  return EndsIfIdle(position) && watchers_.Add(watcher);
}

void Fetcher::WakeWatchers() {
  leader_ends_.reset();
  watchers_.WakeAll();
}

// ---- long polls ----

Fetcher::Waiters& Fetcher::WaitersFor(const Fetch& fetch) {
  return fetch.read_committed ? stable_waiters_ : waiters_;
}

void Fetcher::WaitForMore(Fetch fetch, size_t missing_bytes) {
  fetch.deadline_us = DeadlineFor(fetch);
  const int64_t deadline_us = fetch.deadline_us;
  // Bytes applied and not yet told to the waiters are in what was read: they must not be counted
  // again.
  std::shared_ptr<const CancellationToken> abandoned = fetch.abandoned;
  Waiters& waiters = WaitersFor(fetch);
  waiters.fetches.Add(missing_bytes + waiters.untold_bytes, deadline_us, std::move(abandoned),
                      [this, fetch = std::move(fetch)](FetchWaiters::Wake reason) mutable {
                        if (fetch.IsAbandoned()) return fetch.done(FetchCancelled());
                        if (reason == FetchWaiters::Wake::kTimeUp) fetch.deadline_us = 0;
                        StartFetch(std::move(fetch));  // also says why this replica serves no more
                      });
}

void Fetcher::OnEntryApplied(const raft::Entry& entry, const LogEnds& before) {
  WakeWatchers();
  // A long poll may be waiting for more bytes behind records that have just been deleted.
  if (state_.log_start_offset() != before.log_start_offset && waiting_fetches() > 0) {
    core_.executor().Defer(core_.lifetime().Guard([this] { WakeAll(); }));
  }
  unstable_bytes_ += entry.payload.size();
  const int64_t stable_offset = state_.last_stable_offset();
  // Where other transactions stay open this is more than became stable: some wake too early.
  if (stable_offset != before.last_stable_offset) TellWaiters(stable_waiters_, unstable_bytes_);
  if (stable_offset == state_.high_watermark()) unstable_bytes_ = 0;
}

void Fetcher::OnBatchApplied(const raft::Entry& entry) {
  aborts_.OnBatchApplied(entry);
  TellWaiters(waiters_, entry.payload.size());
}

/// Readers are woken once a turn, after the replica has noted what it applied.
void Fetcher::TellWaiters(Waiters& waiters, size_t bytes) {
  if (waiters.fetches.empty() || bytes == 0) return;
  if (std::exchange(waiters.untold_bytes, waiters.untold_bytes + bytes) > 0) return;
  core_.executor().Defer(core_.lifetime().Guard(
      [&waiters] { waiters.fetches.OnCommitted(std::exchange(waiters.untold_bytes, 0)); }));
}

void Fetcher::WakeAll() {
  WakeWatchers();
  waiters_.fetches.WakeAll(FetchWaiters::Wake::kNotServing);
  stable_waiters_.fetches.WakeAll(FetchWaiters::Wake::kNotServing);
}

void Fetcher::OnLeaderReady(raft::Term term) {
  leader_epoch_ = static_cast<int32_t>(term);
  aborts_.OnLeaderReady();
}

void Fetcher::OnLeadershipLost() {
  aborts_.OnLeadershipLost();
  WakeAll();
}

// ---- followers ----

/// The answer that sends the reader to a nearer follower; nullopt: this replica is to serve it.
std::optional<FetchResult> Fetcher::RedirectToFollower(const FetchRequest& request) {
  const bool in_range =
      request.offset >= state_.log_start_offset() && request.offset <= state_.high_watermark();
  if (core_.in_trash() || !in_range) return std::nullopt;
  const std::optional<NodeId> follower = replica_.ChooseFollowerToRead(request.nearer);
  if (!follower) return std::nullopt;
  return FetchResult{.batches = {},
                     .high_watermark = state_.high_watermark(),
                     .log_start_offset = state_.log_start_offset(),
                     .last_stable_offset = state_.last_stable_offset(),
                     .read_from = follower};
}

void Fetcher::AwaitOffset(Fetch fetch) {
  const int64_t now_us = core_.executor().NowUs();
  if (fetch.catch_up_until_us == 0) fetch.catch_up_until_us = now_us + kCatchUpUs;
  const int64_t until_us = fetch.catch_up_until_us;
  if (now_us >= until_us || waiters_.fetches.full()) return fetch.done(AskTheLeader());
  std::shared_ptr<const CancellationToken> abandoned = fetch.abandoned;
  waiters_.fetches.Add(1 + waiters_.untold_bytes, until_us, std::move(abandoned),
                       [this, fetch = std::move(fetch)](FetchWaiters::Wake) mutable {
                         if (fetch.IsAbandoned()) return fetch.done(FetchCancelled());
                         StartFetch(std::move(fetch));
                       });
}

void Fetcher::NoteFollowerRead(size_t bytes) {
  counters_.follower_fetched_bytes += bytes;
  replica_.ExpectReaders();
}

int64_t Fetcher::DeadlineFor(const Fetch& fetch) const {
  if (replica_.IsReadyLeader()) return fetch.deadline_us;
  return std::min(fetch.deadline_us, core_.executor().NowUs() + kLongestFollowerWaitUs);
}

}  // namespace jangada::server
