// RangeCache: the footers and blocks of chunks that a node has read lately, decoded and checked.
// Readers of one range share one download, which goes on when they have left. Downloads are
// queued, so that the ranges under way take a quarter of the cache's size at most. On one executor.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <list>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/callback.h"
#include "base/workers.h"
#include "server/bucket/chunk.h"
#include "storage/objects/object_store.h"

namespace jangada::server::bucket {

class RangeCache {
 public:
  /// One of the two is set.
  struct Range {
    Footer footer;
    std::vector<raft::Entry> entries;
  };
  using RangePtr = std::shared_ptr<const Range>;
  /// It runs at once if the range is cached. kIoError, kDataCorrupt; kUnavailable: too many wait.
  using Done = Callback<Result<RangePtr>>;

  /// `workers` may be null.
  RangeCache(storage::ObjectStore& store, Executor& executor, Workers* workers, size_t max_bytes)
      : store_(store), executor_(executor), workers_(workers), max_bytes_(max_bytes) {}

  void ReadFooter(const std::string& key, const Extent& extent, Done done);
  /// Without `done` it only reads ahead, and does so only if no download is queued.
  void ReadBlock(const std::string& key, const Footer::Block& block, Done done);
  bool has_room() const { return queue_.empty() && downloading_bytes_ < max_bytes_ / 4; }

  /// Any thread.
  size_t bytes() const { return bytes_; }

 private:
  using Name = std::pair<std::string, int64_t>;  // a key, and a position in its object
  using Decoder = Callback<const Bytes&, Result<Range>*>;
  struct Slot {
    int64_t size = 0;
    Decoder decode = {};
    std::vector<Done> waiting = {};
    RangePtr range = {};  // null while it is on its way
    size_t bytes = 0;
    std::list<Name>::iterator used = {};
  };

  void Read(Name name, int64_t size, Decoder decode, Done done);
  void DownloadNext();
  void OnDownloaded(const Name& name, const Result<Bytes>& bytes);
  void OnDecoded(const Name& name, Result<Range> decoded);

  storage::ObjectStore& store_;
  Executor& executor_;
  Workers* const workers_;
  const size_t max_bytes_;

  std::map<Name, Slot> slots_;
  std::deque<Name> queue_;
  std::list<Name> by_use_;  // of the cached ranges, the least recently used first
  size_t downloading_bytes_ = 0;
  size_t waiting_ = 0;  // readers, of all slots
  std::atomic<size_t> bytes_ = 0;
};

}  // namespace jangada::server::bucket
