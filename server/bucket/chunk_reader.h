// ChunkReader: finds and reads a partition's records in the bucket, through the node's cache.
//
// Any thread may call; `done` is posted to `reply_to`. Errors: kIoError (the bucket fails),
// kDataCorrupt (an object is missing or damaged), kUnavailable (try again).
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/cancellation_token.h"
#include "server/bucket/range_cache.h"
#include "server/bucket/read_ahead_sizer.h"
#include "server/quotas/download_gate.h"

namespace jangada::server::bucket {

/// A partition's chunks, as one version of its index names them.
struct RemoteLog {
  std::string folder;
  std::vector<Extent> extents;
};
using RemoteLogPtr = std::shared_ptr<const RemoteLog>;

struct RemoteRecords {
  /// From the first that ends after the offset on. Empty: the chunks have none, or `is_pending`.
  std::vector<raft::Entry> entries = {};
  std::vector<storage::AbortedTransaction> aborted = {};  // that reach into them
  bool is_pending = false;   // the time was up first, and the download goes on; or `is_deferred`
  bool is_deferred = false;  // the reader's gate has not admitted the download
};

/// The client for whom records are read. Both may be null.
struct RemoteReader {
  std::shared_ptr<quotas::DownloadGate> gate = {};
  std::shared_ptr<const CancellationToken> abandoned = {};
};

/// The place at which an index ends once it is truncated.
struct IndexCut {
  std::vector<Extent> kept =
      {};                     // pages that reach beyond the place are replaced by their children
  Extent first_removed = {};  // a chunk; a page only if that cannot be read
  Status damage = {};         // of that page
};

class ChunkReader {
 public:
  /// It must hold for a page if it holds for one of its chunks.
  using Predicate = std::function<bool(const Extent&)>;
  static constexpr int64_t kNoDeadline = -1;

  ChunkReader(storage::ObjectStore& store, Executor& executor, Workers* workers, size_t cache_bytes)
      : executor_(executor), cache_(store, executor, workers, cache_bytes) {}

  /// The first chunk that ends after `offset` and satisfies `wanted`; an empty one takes any.
  void FindChunk(RemoteLogPtr log, int64_t offset, Predicate wanted, Executor& reply_to,
                 Callback<Result<std::optional<Extent>>> done);
  /// The place before the chunk that holds `offset`. REQUIRES: an extent ends after it.
  void FindCut(RemoteLogPtr log, int64_t offset, Executor& reply_to,
               Callback<Result<IndexCut>> done);
  /// An offset from `offset` on, before which no record is so late. The block that holds it has, or
  /// had, one that is. nullopt: no block has.
  void SeekTime(RemoteLogPtr log, int64_t offset, int64_t timestamp_ms, Executor& reply_to,
                Callback<Result<std::optional<int64_t>>> done);
  /// At most `max_bytes` of one block, but one entry at least. With a `wait_us` of 0 it answers
  /// what is cached.
  void Read(RemoteLogPtr log, int64_t offset, size_t max_bytes, int64_t wait_us, Executor& reply_to,
            Callback<Result<RemoteRecords>> done, RemoteReader reader = {});

  size_t cache_bytes() const { return cache_.bytes(); }

 private:
  struct Search;
  struct Request;
  /// A block, and the chunk that it is in.
  struct Place {
    Extent chunk;
    RangeCache::RangePtr footer;
    size_t block = 0;
    const Footer::Block& listed() const { return footer->footer.blocks[block]; }
  };
  using RequestPtr = std::shared_ptr<Request>;
  using Found = Callback<Result<std::optional<Extent>>>;
  using Placed = Callback<Result<std::optional<Place>>>;

  void Descend(std::unique_ptr<Search> search, const std::vector<Extent>& extents);
  void DescendToCut(const RemoteLogPtr& log, const std::vector<Extent>& extents, int64_t offset,
                    IndexCut cut, Callback<Result<IndexCut>> done);
  void FindBlock(const RemoteLogPtr& log, int64_t offset, int64_t timestamp_ms, Placed done);
  void ReadBlock(const RequestPtr& request, const Place& place);
  void OnBlock(const RequestPtr& request, const Place& place, const RangeCache::Range& block);
  void ReadAhead(const RequestPtr& request, const Place& after, size_t blocks);
  void Answer(Request& request, Result<RemoteRecords> records);

  Executor& executor_;
  RangeCache cache_;
  ReadAheadSizer read_ahead_;
};

}  // namespace jangada::server::bucket
