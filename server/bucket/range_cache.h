// RangeCache: the footers and blocks of chunks that a node has read lately, decoded and checked.
// Readers of one range share one download, which goes on when they have left. Downloads are
// queued, so that the ranges under way take a quarter of the cache's size at most. Blocks that a
// reader has yet to read are evicted last. On one executor.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <list>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "base/callback.h"
#include "base/workers.h"
#include "server/bucket/chunk.h"
#include "server/bucket/failed_reads.h"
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
  /// A block that was downloaded counts as unread.
  void ReadBlock(const std::string& key, const Footer::Block& block, Done done);
  /// With one request. REQUIRES: the blocks follow each other, and MustDownload holds for each.
  void ReadAhead(const std::string& key, std::span<const Footer::Block> blocks);
  /// Says whether a reader will come back for more of the block.
  void SetUnread(const std::string& key, const Footer::Block& block, bool is_unread);
  /// Whether ReadBlock would begin a download.
  bool MustDownload(const std::string& key, const Footer::Block& block) const;
  /// Whether a block that is read ahead now will probably stay until its reader comes.
  bool HasRoomAhead();

  /// Any thread.
  size_t bytes() const { return bytes_; }

 private:
  using Name = RangeName;
  using Download = std::vector<Name>;  // neighbours in one object
  using Decoder = Callback<const Bytes&, Result<Range>*>;
  struct Slot {
    int64_t size = 0;
    Decoder decode = {};
    std::vector<Done> waiting = {};
    RangePtr range = {};  // null while it is on its way
    size_t bytes = 0;
    bool is_unread = false;
    int64_t used_us = 0;
    std::list<Name>::iterator used = {};  // its place in read_ or unread_
  };

  static Decoder DecoderOf(const std::string& key, const Footer::Block& block);
  void Read(Name name, int64_t size, Decoder decode, Done done);
  void DownloadNext();
  void OnDownloaded(const Download& download, const Result<Bytes>& bytes);
  void OnDecoded(const Name& name, Result<Range> decoded);
  void Keep(const Name& name, RangePtr range);
  /// Makes it the newest of its list.
  void Use(Slot& slot, bool is_unread);
  void Evict();

  storage::ObjectStore& store_;
  Executor& executor_;
  Workers* const workers_;
  const size_t max_bytes_;

  std::map<Name, Slot> slots_;
  std::deque<Download> queue_;
  // The cached ranges, the least recently used first.
  std::list<Name> read_;
  std::list<Name> unread_;
  size_t unread_bytes_ = 0;
  FailedReads failed_;
  size_t downloading_bytes_ = 0;
  size_t waiting_ = 0;  // readers, of all slots
  std::atomic<size_t> bytes_ = 0;
};

}  // namespace jangada::server::bucket
