// CleaningJob: one pass over one log, as its replica orders it from the cleaner.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <vector>

#include "base/callback.h"
#include "base/cancellation_token.h"
#include "base/ids.h"
#include "base/result.h"
#include "raft/types.h"
#include "storage/log_store.h"

namespace jangada::storage {

/// What a replica and its pass tell each other meanwhile. Any thread.
struct CleaningProgress {
  // From the replica.
  CancellationToken cancelled;
  std::atomic<raft::Index> first_index = 1;  // of its log, which may be trimmed during the pass
  // From the pass.
  std::atomic<int32_t> permille = 0;
  std::atomic<uint64_t> read_bytes = 0;
  std::atomic<uint64_t> written_bytes = 0;
};

struct CleaningJob {
  GroupId group;
  /// Entries up to here are synced and covered by a durable checkpoint. They include all below the
  /// clean point, and the markers of the transactions that have records there.
  raft::Index last_index = 0;
  int64_t first_offset = 0;
  int64_t clean_point = 0;
  int64_t delete_horizon = 0;
  double dirty_ratio = 0;  // the highest goes first
  std::shared_ptr<CleaningProgress> progress;

  // Both are called on the cleaner's executor.
  /// Writes one step as GroupWrite::replacements, and answers on any thread once it is synced.
  Callback<std::vector<raft::Entry>, Callback<Status>> rewrite;
  /// The mark lacks its date. kUnavailable: the pass was cancelled; kDataCorrupt: it met a damaged
  /// entry. After any error the log is valid, and partly cleaned.
  Callback<Result<CleanedMark>> done;
};

}  // namespace jangada::storage
