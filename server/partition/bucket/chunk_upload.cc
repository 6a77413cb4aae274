#include "server/partition/bucket/chunk_upload.h"

#include <algorithm>
#include <functional>
#include <memory>
#include <utility>

#include "base/posted_to.h"
#include "base/steps.h"
#include "server/bucket/block.h"
#include "server/bucket/bucket.h"
#include "server/bucket/chunk.h"
#include "server/bucket/keys.h"
#include "server/partition/bucket/tiered_log.h"
#include "server/partition/retention.h"
#include "storage/timestamps.h"

namespace jangada::server {
namespace {

constexpr size_t kReadBytes = 1 << 20;

/// How a batch's date is judged.
struct Dating {
  int64_t now_ms = 0;
  int64_t allowed_ahead_ms = 0;
  int64_t headers_true_from_ms = 0;
};

void AddRecords(const bucket::RemoteRecords& records, const Dating& dating,
                bucket::ChunkBuilder* builder) {
  for (const raft::Entry& entry : records.entries) {
    int64_t newest_ms = storage::MaxTimestampMs(entry);
    if (HeadersMayUnderstate(0, newest_ms, dating.headers_true_from_ms)) {
      newest_ms = std::max(newest_ms, storage::NewestRecordMs(entry));
    }
    builder->Add(entry, newest_ms, IsBelieved(newest_ms, dating.now_ms, dating.allowed_ahead_ms));
  }
  builder->AddAborted(records.aborted);
}

class ChunkUpload : public std::enable_shared_from_this<ChunkUpload> {
 public:
  ChunkUpload(const PartitionCore& core, Lifetime::Watch leadership, const ChunkRequest& request)
      : core_(core), leadership_(std::move(leadership)), request_(request) {}

  void Run(Callback<Result<ChunkOutcome>> done) {
    const std::shared_ptr<ChunkUpload> self = shared_from_this();
    Steps()
        .While(leadership_)
        .Then(std::bind_front(&ChunkUpload::AcquirePermit, self))
        .Then(std::bind_front(&ChunkUpload::BeginChunk, self))
        .Then(std::bind_front(&ChunkUpload::ReadRecords, self))
        .Then(std::bind_front(&ChunkUpload::Put, self))
        .Then(std::bind_front(&ChunkUpload::Propose, self))
        .Run([self, done = std::move(done)](const Status& status) mutable {
          self->permit_.reset();
          status.ok() ? done(self->outcome_) : done(status.error());
        });
  }

 private:
  void AcquirePermit(const Next& next) {
    const int64_t most = bucket_.config().chunk_bytes;
    max_bytes_ = std::clamp(2 * request_.expected_bytes, most / 16, most);
    bucket_.uploads().Acquire(static_cast<size_t>(max_bytes_), core_.executor(),
                              [this, next](bucket::UploadLimiter::Permit permit) {
                                permit_ = std::move(permit);
                                next();
                              });
  }

  void BeginChunk(const Next& next) {
    const std::shared_ptr<const BackupState> backup = bucket_.backup();
    if (backup == nullptr || bucket_.ownership() != bucket::Ownership::kOwner)
      return next.SkipRest();
    // The index is about to be dropped, as its last chunk shows.
    const std::vector<bucket::Extent>& extents = state_.chunks().index().extents;
    if (!extents.empty() && extents.back().id.generation < backup->first_generation &&
        !state_.has_remote_records()) {
      return next.SkipRest();
    }
    const bucket::ChunkId id{.generation = backup->generation,
                             .term = core_.replica().status().term,
                             .serial = state_.chunks().serial(),
                             .date_ms = core_.context().DateMs()};
    key_ = bucket::ChunkKey(
        bucket::PartitionFolder(backup->id, core_.options().topic_id, core_.where().partition), id);
    command_.delete_horizon = state_.compaction().points().delete_horizon;
    command_.erased_ms = request_.erased_ms;
    offset_ = request_.replaces ? state_.log_start_offset() : state_.chunks().growing().end_offset;
    end_ = request_.replaces ? request_.replaces->end_offset : state_.last_stable_offset();
    if (offset_ >= end_) return next.SkipRest();
    builder_ = std::make_unique<bucket::ChunkBuilder>(id, offset_, bucket_.tuning().block_bytes);
    next();
  }

  /// Ends when the chunk is full, or holds all that it should.
  void ReadRecords(const Next& next) {
    const int64_t room = max_bytes_ - builder_->extent().bytes;
    const size_t bytes = std::min(kReadBytes, static_cast<size_t>(std::max<int64_t>(room, 2)));
    TieredLog(core_).ReadStable(offset_, bytes,
                                leadership_.Guard([this, next](Result<bucket::RemoteRecords> read) {
                                  OnRead(std::move(read), next);
                                }));
  }

  void OnRead(Result<bucket::RemoteRecords> read, const Next& next) {
    // Retention never waits for the bucket. The next upload begins at the new log start offset.
    if (offset_ < state_.log_start_offset()) return next.SkipRest();
    if (!read.ok()) return next(read.error());
    std::erase_if(read->entries, [this](const auto& entry) { return entry.base_offset >= end_; });
    if (read->entries.empty()) {
      if (end_ > state_.compaction().points().clean_point && !state_.IsRemote(offset_)) {
        return next(Error{ErrorCode::kUnavailable, "the replica does not hold its records yet"});
      }
      builder_->ExtendTo(end_);
      return next();
    }
    offset_ = bucket::EndOf(read->entries.back());
    const Dating dating{core_.context().DateMs(), core_.config().timestamp_after_max_ms,
                        core_.options().headers_true_from_ms()};
    auto add = [self = shared_from_this(), records = *std::move(read), dating] {
      AddRecords(records, dating, self->builder_.get());
      return self->builder_->extent().bytes;
    };
    auto on_added = leadership_.Guard([this, next](int64_t bytes) {
      outcome_.was_full = offset_ < end_ && !request_.replaces && bytes >= max_bytes_;
      offset_ >= end_ || outcome_.was_full ? next() : ReadRecords(next);
    });
    // Posted also without workers: reads from the cache answer at once, and would fill the stack.
    RunAside(core_.options().workers, CallerKeyOf("uploads"), core_.executor(), std::move(add),
             PostedTo<int64_t>(core_.executor(), std::move(on_added)));
  }

  void Put(const Next& next) {
    bucket::BuiltChunk built = request_.replaces
                                   ? std::move(*builder_).FinishInPlaceOf(*request_.replaces)
                                   : std::move(*builder_).FinishAfter(
                                         state_.chunks().growing(), bucket_.tuning().page_extents);
    builder_.reset();
    if (request_.replaces) command_.kind = bucket::BucketCommand::Kind::kReplaceFront;
    command_.chunk = built.extent;
    command_.page = built.page;
    outcome_.bytes = built.extent.bytes;
    bucket_.uploads().Charge(outcome_.bytes);
    bucket_.store().Put({.key = key_, .parts = std::move(built.parts)}, core_.executor(),
                        leadership_.Guard(bucket::NotingTrouble<void>(next)));
  }

  void Propose(const Next& next) {
    permit_.reset();
    core_.replica().Append(raft::EntryType::kCommand, EncodeCommand(command_), 0,
                           next.DroppingValue());
  }

  // Constant after construction.
  const PartitionCore& core_;
  const PartitionState& state_ = core_.state();
  bucket::Bucket& bucket_ = *core_.options().bucket;
  const Lifetime::Watch leadership_;
  const ChunkRequest request_;

  bucket::UploadLimiter::Permit permit_;
  int64_t max_bytes_ = 0;
  std::string key_;
  int64_t offset_ = 0;
  int64_t end_ = 0;
  std::unique_ptr<bucket::ChunkBuilder> builder_;  // a worker's while it adds records
  bucket::BucketCommand command_;
  ChunkOutcome outcome_;
};

}  // namespace

void UploadChunk(const PartitionCore& core, const Lifetime::Watch& leadership,
                 const ChunkRequest& request, Callback<Result<ChunkOutcome>> done) {
  std::make_shared<ChunkUpload>(core, leadership, request)->Run(std::move(done));
}

}  // namespace jangada::server
