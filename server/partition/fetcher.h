// Fetcher: serves a partition's fetches: committed batches below the high watermark or the last
// stable offset, and the long polls that wait there. On the partition's shard.
//
// Followers serve too (KIP-392): the leader names a follower near the reader, and that follower
// serves what it has applied, by the same steps as a leader. A follower judges no offset: whatever
// it cannot serve, it leaves to the leader.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "base/callback.h"
#include "server/partition/abort_finder.h"
#include "server/partition/fetch_waiters.h"
#include "server/partition/log_ends.h"
#include "server/partition/log_watchers.h"
#include "server/partition/partition_core.h"
#include "server/partition/requests.h"

namespace jangada::server {

namespace bucket {
struct RemoteRecords;
}

class Fetcher {
 public:
  using Done = Callback<Result<FetchResult>>;

  /// Nothing wakes a reader when its follower falls behind or is cut off, so it asks this often.
  static constexpr int64_t kLongestFollowerWaitUs = 1'000'000;

  explicit Fetcher(const PartitionCore& core);
  Fetcher(const Fetcher&) = delete;
  Fetcher& operator=(const Fetcher&) = delete;

  /// See Partition::Read.
  void Read(FetchRequest request, Done done);
  /// nullopt: a Read at this position may bring records or an error, or the reader knows another
  /// epoch than this leader's.
  std::optional<LogEnds> EndsIfIdle(const ReadPosition& position);
  /// `watcher` is woken when an entry is applied, or this replica stops serving. False: the
  /// partition is not idle, or has too many watchers.
  bool Watch(const ReadPosition& position, LogWatcher* watcher);
  /// Every long poll checks again whether this replica serves, and ends if it does not.
  void WakeAll();

  /// An entry of any type was applied.
  void OnEntryApplied(const raft::Entry& entry, const LogEnds& before);
  void OnBatchApplied(const raft::Entry& entry);
  void OnLeaderReady(raft::Term term);
  void OnLeadershipLost();

  LogEnds ends() const;
  /// Only those that concern fetches are set.
  const ReplicaCounters& counters() const { return counters_; }
  size_t waiting_fetches() const {
    return waiters_.fetches.size() + stable_waiters_.fetches.size() + watchers_.size();
  }

 private:
  struct Fetch {
    int64_t offset = 0;
    size_t max_bytes = 0;
    bool at_least_one_batch = true;
    size_t min_bytes = 0;
    int64_t deadline_us = 0;
    std::shared_ptr<const CancellationToken> abandoned;
    bool read_committed = false;
    bool awaits_bucket = true;
    std::shared_ptr<quotas::DownloadGate> downloads;
    Done done;
    /// Where a follower may serve: Replica::log_generation() when the fetch came.
    std::optional<uint64_t> follower_log = {};
    int64_t catch_up_until_us = 0;  // a follower waits for the offset until then; 0: not begun
    // Of the replica's cleaning, when the entries were asked for.
    int64_t cleaned = 0;
    uint64_t revision = 0;
    bool IsAbandoned() const { return abandoned != nullptr && abandoned->cancelled(); }
  };
  /// The long polls at one end of the log: the high watermark, or the last stable offset.
  struct Waiters {
    FetchWaiters fetches;
    size_t untold_bytes = 0;  // that they may read since they were last told
  };

  int64_t EndFor(const Fetch& fetch) const;
  Error OutOfRange(int64_t offset) const;
  Status CheckServes(const Fetch& fetch) const;
  void StartFetch(Fetch fetch);
  void StartFetchBeyondEnd(Fetch fetch);
  void StartRemoteFetch(Fetch fetch);
  void OnRemoteRead(Fetch fetch, Result<bucket::RemoteRecords> read, int64_t chunks_end);
  void RetryRemoteFetch(Fetch fetch);
  void OnFetched(Fetch fetch, Result<std::vector<raft::Entry>> read);
  FetchResult ResultOf(const Fetch& fetch, const std::vector<raft::Entry>& entries);
  void AnswerFetch(Fetch fetch, const std::vector<raft::Entry>& entries);
  void AnswerWithAborted(Fetch fetch, FetchResult result, int64_t end_offset);
  bool MayHaveLostAborts(const Fetch& fetch) const;

  void WakeWatchers();
  Waiters& WaitersFor(const Fetch& fetch);
  void WaitForMore(Fetch fetch, size_t missing_bytes);
  void TellWaiters(Waiters& waiters, size_t bytes);

  std::optional<FetchResult> RedirectToFollower(const FetchRequest& request);
  void AwaitOffset(Fetch fetch);
  void NoteFollowerRead(size_t bytes);
  int64_t DeadlineFor(const Fetch& fetch) const;

  // Constant after construction.
  const PartitionCore& core_;
  const PartitionState& state_ = core_.state();
  Replica& replica_ = core_.replica();

  // A fetch of an idle partition touches only these three. The state and the replica lie scattered
  // in memory, and cache misses are most of what a wide fetch costs.
  std::optional<LogEnds> leader_ends_;  // a copy, while it leads and nothing has changed
  int32_t leader_epoch_ = -1;
  LogWatchers watchers_;

  AbortFinder aborts_;
  Waiters waiters_;
  Waiters stable_waiters_;
  size_t unstable_bytes_ = 0;  // applied since no transaction was open
  ReplicaCounters counters_;
};

}  // namespace jangada::server
