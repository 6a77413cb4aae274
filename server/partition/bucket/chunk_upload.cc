#include "server/partition/bucket/chunk_upload.h"

#include <algorithm>
#include <type_traits>
#include <utility>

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
  ChunkUpload(const PartitionCore& core, std::weak_ptr<bool> leadership, const ChunkOrder& order,
              Callback<Result<ChunkOutcome>> done)
      : core_(core), leadership_(std::move(leadership)), order_(order), done_(std::move(done)) {}

  void Start() {
    const int64_t most = bucket_.config().chunk_bytes;
    max_bytes_ = std::clamp(2 * order_.expected_bytes, most / 16, most);
    bucket_.uploads().Await(static_cast<size_t>(max_bytes_), core_.executor(),
                            Step(&ChunkUpload::Begin));
  }

 private:
  template <class Argument, class T = std::decay_t<Argument>>
  Callback<T> Step(void (ChunkUpload::*step)(Argument)) {
    return [self = shared_from_this(), step](T value) {
      if (!self->leadership_.expired()) ((*self).*step)(std::forward<Argument>(value));
    };
  }

  void Begin(bucket::UploadLine::Room room) {
    room_ = std::move(room);
    const std::shared_ptr<const BackupState> backup = bucket_.backup();
    if (backup == nullptr || bucket_.ownership() != bucket::Ownership::kOwner) return End({});
    // The index is about to be dropped, which its last chunk tells.
    const std::vector<bucket::Extent>& extents = state_.chunks().index().extents;
    if (!extents.empty() && extents.back().id.generation < backup->first_generation &&
        !state_.has_remote_records()) {
      return End({});
    }
    const bucket::ChunkId id{.generation = backup->generation,
                             .term = core_.replica().status().term,
                             .serial = state_.chunks().serial(),
                             .date_ms = core_.context().DateMs()};
    key_ = bucket::ChunkKey(
        bucket::PartitionFolder(backup->id, core_.options().topic_id, core_.where().partition), id);
    command_.delete_horizon = state_.compaction().points().delete_horizon;
    command_.erased_ms = order_.erased_ms;
    next_ = order_.replaces ? state_.log_start_offset() : state_.chunks().growing().end_offset;
    end_ = order_.replaces ? order_.replaces->end_offset : state_.last_stable_offset();
    if (next_ >= end_) return End({});
    builder_ = std::make_unique<bucket::ChunkBuilder>(id, next_, bucket_.tuning().block_bytes);
    Read();
  }

  void Read() {
    const int64_t room = max_bytes_ - builder_->extent().bytes;
    const size_t bytes = std::min(kReadBytes, static_cast<size_t>(std::max<int64_t>(room, 2)));
    TieredLog(core_).ReadStable(next_, bytes, Step(&ChunkUpload::OnRead));
  }

  void OnRead(Result<bucket::RemoteRecords> read) {
    // Retention never waits for the bucket. The next upload begins at the new log start offset.
    if (next_ < state_.log_start_offset()) return End({});
    if (!read.ok()) return End(read.error());
    std::erase_if(read->entries, [this](const auto& entry) { return entry.base_offset >= end_; });
    if (read->entries.empty()) {
      if (end_ > state_.compaction().points().clean_point && !state_.IsRemote(next_)) {
        return End(Error{ErrorCode::kUnavailable, "the replica does not hold its records yet"});
      }
      builder_->ExtendTo(end_);
      return Put();
    }
    next_ = bucket::EndOf(read->entries.back());
    const Dating dating{core_.context().DateMs(), core_.config().timestamp_after_max_ms,
                        core_.options().headers_true_from_ms()};
    auto add = [self = shared_from_this(), records = *std::move(read), dating] {
      AddRecords(records, dating, self->builder_.get());
      return self->builder_->extent().bytes;
    };
    // Posted also without workers: reads from the cache answer at once, and would fill the stack.
    RunAside(
        core_.options().workers, CallerKeyOf("uploads"), core_.executor(), std::move(add),
        [&shard = core_.executor(), then = Step(&ChunkUpload::OnAdded)](int64_t bytes) mutable {
          shard.Post([bytes, then = std::move(then)]() mutable { then(bytes); });
        });
  }

  void OnAdded(int64_t bytes) {
    outcome_.was_full = next_ < end_ && !order_.replaces && bytes >= max_bytes_;
    next_ >= end_ || outcome_.was_full ? Put() : Read();
  }

  void Put() {
    bucket::BuiltChunk built = order_.replaces
                                   ? std::move(*builder_).FinishInPlaceOf(*order_.replaces)
                                   : std::move(*builder_).FinishAfter(
                                         state_.chunks().growing(), bucket_.tuning().page_extents);
    builder_.reset();
    if (order_.replaces) command_.kind = bucket::BucketCommand::Kind::kReplaceFront;
    command_.chunk = built.extent;
    command_.page = built.page;
    outcome_.bytes = built.extent.bytes;
    bucket_.uploads().Charge(outcome_.bytes);
    bucket_.store().Put({.key = key_, .parts = std::move(built.parts)}, core_.executor(),
                        Step(&ChunkUpload::OnPut));
  }

  void OnPut(const Status& put) {
    room_.reset();
    if (!put.ok()) {
      bucket::NoteTrouble(put.error());
      return End(put);
    }
    core_.replica().Append(raft::EntryType::kCommand, EncodeCommand(command_), 0,
                           Step(&ChunkUpload::OnApplied));
  }

  void OnApplied(const Result<Proposed>& applied) {
    End(applied.ok() ? Status() : Status(applied.error()));
  }

  void End(const Status& status) {
    room_.reset();
    status.ok() ? done_(outcome_) : done_(status.error());
  }

  // Constant after construction.
  const PartitionCore& core_;
  const PartitionState& state_ = core_.state();
  bucket::Bucket& bucket_ = *core_.options().bucket;
  const std::weak_ptr<bool> leadership_;
  const ChunkOrder order_;
  Callback<Result<ChunkOutcome>> done_;

  bucket::UploadLine::Room room_;
  int64_t max_bytes_ = 0;
  std::string key_;
  int64_t next_ = 0;
  int64_t end_ = 0;
  std::unique_ptr<bucket::ChunkBuilder> builder_;  // a worker's while it adds records
  bucket::BucketCommand command_;
  ChunkOutcome outcome_;
};

}  // namespace

void UploadChunk(const PartitionCore& core, std::weak_ptr<bool> leadership, const ChunkOrder& order,
                 Callback<Result<ChunkOutcome>> done) {
  std::make_shared<ChunkUpload>(core, std::move(leadership), order, std::move(done))->Start();
}

}  // namespace jangada::server
