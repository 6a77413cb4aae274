// Bucket: what the partitions of a node share of its object storage: the store, one cache, the
// limits of uploads, and the knowledge whether this cluster may write. Any thread.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <utility>

#include "server/bucket/chunk_reader.h"
#include "server/bucket/upload_limiter.h"
#include "server/cluster/backup_state.h"
#include "server/cluster/metadata_cache.h"
#include "server/config/config.h"

namespace jangada::server::bucket {

/// The sizes that no option sets. The simulator makes them small.
struct Tuning {
  /// A fetch of the usual 1 MiB takes a whole block, so the cache need not keep it for the next.
  size_t block_bytes = 1 << 20;
  size_t page_extents = 32;
  size_t tail_bytes = 32 << 20;
  size_t upload_bytes = 128 << 20;  // of the chunks under way
  /// Nodes' clocks differ, and a leader learns late that it was replaced. So positions are taken
  /// this long before the date up to which all partitions are complete.
  int64_t positions_margin_ms = 2'000;
  /// A plan names a partition that is further behind the others, and offers a later resume time.
  int64_t lagging_ms = 60'000;
  /// A commit that is pending for so long is passed by force.
  int64_t longest_pending_ms = 3'600'000;
  /// An owner that has written within this time is taken over only by force.
  int64_t owner_silence_ms = 60'000;
};

enum class Ownership : uint8_t {
  kUnknown,  // the bucket has not answered yet
  kOwner,
  kReader,  // the cluster has no backup, or may not write to it
};

class Bucket {
 public:
  struct Context {  // all outlive the bucket
    const Config::ObjectStorage& config;
    Tuning tuning;
    storage::ObjectStore& store;
    Executor& executor;
    const MetadataCache& metadata;
    Workers* workers = nullptr;
  };

  explicit Bucket(const Context& context);
  ~Bucket() { uploads_.Stop(); }
  Bucket(const Bucket&) = delete;
  Bucket& operator=(const Bucket&) = delete;

  const Config::ObjectStorage& config() const { return context_.config; }
  const Tuning& tuning() const { return context_.tuning; }
  /// With so much, a chunk is cheaper than uploading the records twice.
  int64_t min_chunk_bytes() const { return context_.config.chunk_bytes / 4; }
  storage::ObjectStore& store() const { return context_.store; }
  ChunkReader& reader() { return reader_; }
  UploadLimiter& uploads() { return uploads_; }

  /// nullptr: there is none, as far as this node knows.
  std::shared_ptr<const BackupState> backup() const { return context_.metadata.Get()->backup; }
  Ownership ownership() const { return ownership_; }
  void SetOwnership(Ownership ownership) { ownership_ = ownership; }
  /// Whether it has refused this node's last tail or image for want of space.
  bool is_full() const { return is_full_; }
  void NoteUpload(const Status& put) {
    is_full_ = !put.ok() && put.error().code == ErrorCode::kDiskFull;
  }
  /// The watermark has passed every commit that was decided before this date; 0: not known.
  int64_t commits_whole_before_ms() const { return commits_whole_before_ms_; }
  void SetCommitsWholeBefore(int64_t date_ms) { commits_whole_before_ms_ = date_ms; }

 private:
  const Context context_;
  ChunkReader reader_;
  UploadLimiter uploads_;
  std::atomic<Ownership> ownership_ = Ownership::kUnknown;
  std::atomic<bool> is_full_ = false;
  std::atomic<int64_t> commits_whole_before_ms_ = 0;
};

/// Reports an error that the bucket has caused to the operator.
void NoteTrouble(const Error& error);
/// The objects that were missing or damaged are no longer.
void EndDamageTrouble();

/// `done`, after a failure was reported.
template <class T>
Callback<Result<T>> NotingTrouble(Callback<Result<T>> done) {
  return [done = std::move(done)](Result<T> answer) mutable {
    if (!answer.ok()) NoteTrouble(answer.error());
    done(std::move(answer));
  };
}

}  // namespace jangada::server::bucket
