#include "server/partition/bucket/tiered_log.h"

#include <memory>
#include <utility>

#include "base/steps.h"
#include "server/bucket/block.h"
#include "server/bucket/bucket.h"
#include "server/bucket/envelope.h"
#include "server/bucket/keys.h"
#include "storage/record_batch/blank.h"

namespace jangada::server {
namespace {

using bucket::NotingTrouble;
using bucket::RemoteRecords;

/// The store knows a marker once it is synced here, which the followers may have done first.
void AddAborted(const PartitionCore& core, int64_t offset, RemoteRecords records,
                Callback<Result<RemoteRecords>> done) {
  auto on_synced = [&core, lifetime = core.lifetime().watch(), offset, records = std::move(records),
                    done = std::move(done)](const Status& synced) mutable {
    if (lifetime.has_ended()) return done(PartitionClosed());
    if (!synced.ok()) return done(synced.error());
    const int64_t end_offset = bucket::EndOf(records.entries.back());
    auto on_read = [records = std::move(records), done = std::move(done)](
                       Result<std::vector<storage::AbortedTransaction>> aborted) mutable {
      if (!aborted.ok()) return done(aborted.error());
      records.aborted = *std::move(aborted);
      done(std::move(records));
    };
    core.context().store.ReadAborted(core.group(), offset, end_offset, core.executor(),
                                     std::move(on_read));
  };
  core.replica().WhenSynced(core.replica().applied(), std::move(on_synced));
}

}  // namespace

Status BlankDeletedRecords(int64_t log_start_offset, std::vector<raft::Entry>* entries) {
  if (entries->empty() || entries->front().base_offset >= log_start_offset) return {};
  raft::Entry& first = entries->front();
  const auto deleted = static_cast<int32_t>(log_start_offset - first.base_offset);
  TRY_ASSIGN(std::optional<Bytes> blanked,
             storage::BlankFirstRecords(first.payload.view(), deleted));
  if (blanked) first.payload = *std::move(blanked);
  return {};
}

Result<bucket::RemoteLogPtr> TieredLog::Remote() const {
  const PartitionOptions& options = core_.options();
  if (options.bucket == nullptr) {
    return Error{ErrorCode::kIoError,
                 "these records are only in the bucket, and this node has no object_storage.url"};
  }
  const std::shared_ptr<const BackupState> backup = options.bucket->backup();
  if (backup == nullptr) {
    return Error{ErrorCode::kUnavailable, "this node is still starting; try again"};
  }
  return std::make_shared<const bucket::RemoteLog>(bucket::RemoteLog{
      bucket::PartitionFolder(backup->id, options.topic_id, core_.where().partition),
      core_.state().chunks().index().extents});
}

void TieredLog::ReadRemote(int64_t offset, size_t max_bytes, int64_t wait_us,
                           Callback<Result<RemoteRecords>> done,
                           bucket::RemoteReader reader) const {
  done = NotingTrouble(std::move(done));
  Result<bucket::RemoteLogPtr> log = Remote();
  if (!log.ok()) return done(log.error());
  core_.options().bucket->reader().Read(*std::move(log), offset, max_bytes, wait_us,
                                        core_.executor(), std::move(done), std::move(reader));
}

void TieredLog::FindChunk(int64_t offset, bucket::ChunkReader::Predicate wanted,
                          FoundChunk done) const {
  done = NotingTrouble(std::move(done));
  Result<bucket::RemoteLogPtr> log = Remote();
  if (!log.ok()) return done(log.error());
  core_.options().bucket->reader().FindChunk(*std::move(log), offset, std::move(wanted),
                                             core_.executor(), std::move(done));
}

void TieredLog::FindCut(int64_t offset, Callback<Result<bucket::IndexCut>> done) const {
  done = NotingTrouble(std::move(done));
  Result<bucket::RemoteLogPtr> log = Remote();
  if (!log.ok()) return done(log.error());
  core_.options().bucket->reader().FindCut(*std::move(log), offset, core_.executor(),
                                           std::move(done));
}

void TieredLog::Verify(const bucket::Extent& chunk, Callback<Status> done) const {
  done = NotingTrouble(std::move(done));
  const Result<bucket::RemoteLogPtr> log = Remote();
  if (!log.ok()) return done(log.error());
  const std::string key = bucket::ChunkKey((*log)->folder, chunk.id);
  core_.options().bucket->store().Get(
      {key, storage::ByteRange{chunk.footer_at, chunk.footer_bytes}}, core_.executor(),
      [key, chunk, done = std::move(done)](const Result<Bytes>& footer) mutable {
        if (!footer.ok()) return done(bucket::ErrorOfRead(key, footer.error()));
        done(WithoutValue(bucket::DecodeFooter(footer->view(), chunk, key)));
      });
}

void TieredLog::SeekTime(int64_t offset, int64_t timestamp_ms,
                         Callback<Result<std::optional<int64_t>>> done) const {
  done = NotingTrouble(std::move(done));
  Result<bucket::RemoteLogPtr> log = Remote();
  if (!log.ok()) return done(log.error());
  core_.options().bucket->reader().SeekTime(*std::move(log), offset, timestamp_ms, core_.executor(),
                                            std::move(done));
}

void TieredLog::Read(int64_t offset, size_t max_bytes, Callback<Result<Entries>> done) const {
  if (core_.state().IsRemote(offset)) {
    auto on_read = [&core = core_, lifetime = core_.lifetime().watch(), max_bytes,
                    end = core_.state().chunks().index().end_offset,
                    done = std::move(done)](Result<RemoteRecords> read) mutable {
      if (!read.ok()) return done(read.error());
      if (!read->entries.empty()) return done(std::move(read->entries));
      if (lifetime.has_ended()) return done(PartitionClosed());
      TieredLog(core).Read(end, max_bytes, std::move(done));
    };
    return ReadRemote(offset, max_bytes, bucket::ChunkReader::kNoDeadline, std::move(on_read));
  }
  auto on_read = [&core = core_, lifetime = core_.lifetime().watch(), offset, max_bytes,
                  done = std::move(done)](Result<Entries> read) mutable {
    if (lifetime.has_ended() || !core.state().IsRemote(offset)) return done(std::move(read));
    TieredLog(core).Read(offset, max_bytes, std::move(done));  // a local trim came in between
  };
  core_.replica().ReadOffset(offset, max_bytes, std::move(on_read));
}

void TieredLog::ReadStable(int64_t offset, size_t max_bytes,
                           Callback<Result<RemoteRecords>> done) const {
  const bool is_remote = core_.state().IsRemote(offset);
  Callback<Result<RemoteRecords>> check =
      [&core = core_, lifetime = core_.lifetime().watch(), offset, is_remote,
       done = std::move(done)](Result<RemoteRecords> read) mutable {
        if (lifetime.has_ended()) return done(PartitionClosed());
        // A trim takes the rows of aborted transactions with it.
        if (!is_remote && offset < core.state().local_start_offset()) {
          return done(Error{ErrorCode::kUnavailable, "the records were trimmed meanwhile"});
        }
        if (!read.ok()) return done(read.error());
        const Status blanked = BlankDeletedRecords(offset, &read->entries);
        blanked.ok() ? done(std::move(read)) : done(blanked.error());
      };
  if (is_remote) {
    return ReadRemote(offset, max_bytes, bucket::ChunkReader::kNoDeadline, std::move(check));
  }
  auto on_read = [&core = core_, lifetime = core_.lifetime().watch(), offset,
                  check = std::move(check)](Result<Entries> read) mutable {
    if (lifetime.has_ended()) return check(PartitionClosed());
    if (!read.ok()) return check(read.error());
    const int64_t end = core.state().last_stable_offset();
    std::erase_if(*read, [end](const raft::Entry& entry) { return entry.base_offset >= end; });
    RemoteRecords records{.entries = *std::move(read)};
    if (records.entries.empty() || offset > core.state().last_abort_offset()) {
      return check(std::move(records));
    }
    AddAborted(core, offset, std::move(records), std::move(check));
  };
  core_.replica().ReadOffset(offset, max_bytes, std::move(on_read));
}

}  // namespace jangada::server
