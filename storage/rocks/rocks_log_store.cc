#include "storage/rocks/rocks_log_store.h"

#include <filesystem>
#include <utility>

#include "base/log.h"
#include "base/thread_executor.h"
#include "storage/disk/crash_points.h"
#include "storage/disk/disk_space.h"
#include "storage/disk/sync_folder.h"
#include "storage/rocks/db/flush_pace.h"
#include "storage/rocks/db/sizes.h"
#include "storage/rocks/db/synced_mark.h"
#include "storage/rocks/load.h"
#include "storage/rocks/log_syncer.h"
#include "storage/rocks/reply.h"
#include "storage/rocks/space/damaged_stores.h"
#include "storage/rocks/space/store_erasure.h"
#include "storage/rocks/store_files.h"
#include "storage/rocks/store_parts.h"
#include "storage/rocks/store_reads.h"
#include "storage/rocks/table_rebuild.h"
#include "storage/rocks/version_check.h"

namespace jangada::storage {
namespace {

namespace fs = std::filesystem;
using Entries = Result<std::vector<raft::Entry>>;

/// Only if the start may need their space: the reclaimer runs after it. Otherwise they stay,
/// because a node that catches up writes fastest into them, and freeing gigabytes can stall the
/// disk.
Status RemoveSpareFilesIfShort(const RocksOptions& options, int64_t free_bytes_beyond_start) {
  constexpr int64_t kRoomForReplay = int64_t{2} << 30;
  if (free_bytes_beyond_start > kRoomForReplay) return {};
  TRY_ASSIGN(const auto segments, SegmentFiles::Open(options.path + "/db/segments"));
  return segments->RemoveSpares();
}

std::string MarkPath(const std::string& folder) { return folder + "/synced"; }

Callback<Status> ReplyingOn(Executor& reply_to, Callback<Status> done) {
  return [&reply_to, done = std::move(done)](Status status) mutable {
    Reply(reply_to, std::move(done), std::move(status));
  };
}

/// `mark` null: the store is new.
Result<RocksOpened> OpenOrRebuild(const RocksOptions& options, SyncedMark* mark, DiskSpace& space) {
  TRY_ASSIGN(RocksOpened opened, OpenRocksDb(options, /*is_new=*/mark == nullptr));
  if (!opened.has_damaged_table || mark == nullptr) return opened;
  const Status rebuilt = RebuildTables(std::move(opened.db), options, mark, space);
  if (rebuilt.ok()) return OpenRocksDb(options, /*is_new=*/false);
  if (rebuilt.error().code == ErrorCode::kDiskFull) {
    log::Warn("the store opens with a damaged table reason=\"{}\"", rebuilt.error().message);
    ClearSuspect(options.path);
    Result<RocksOpened> as_it_is = OpenRocksDb(options, /*is_new=*/false);
    MarkSuspect(options.path);  // the next start tries again
    if (as_it_is.ok()) *as_it_is->db.cannot_compact = true;
    return as_it_is;
  }
  if (rebuilt.error().code != ErrorCode::kDataCorrupt) return rebuilt.error();
  return OpenNewInstead(options, rebuilt.error().message);
}

}  // namespace

struct RocksLogStore::Impl {
  Impl(StoreParts parts, LoadedLogs loaded, Executor& writer_executor)
      : db(std::move(parts.opened.db)),
        space(std::move(parts.space)),
        mark(std::move(parts.mark)),
        writer({db, *space, views, damage, mark, writer_executor}, std::move(loaded)),
        reads({db, views, damage, writer}, std::move(parts.readers), parts.prefetcher) {}

  ~Impl() {
    StopThreads();
    db.abandoned = writer.met_io_error();
  }

  /// All stop before one is destroyed, for they post to each other.
  void StopThreads() {
    if (segment_reclaimer) segment_reclaimer->Cancel();
    if (reclaimer) reclaimer->Cancel();
    if (segment_thread) segment_thread->Stop();
    if (space_thread) space_thread->Stop();
    for (const auto& reader : reader_threads) reader->Stop();
    if (prefetch_thread) prefetch_thread->Stop();
  }

  SpaceContext SpaceOn(Executor& executor) { return {db, *space, views, writer, executor}; }

  RocksDb db;
  std::shared_ptr<DiskSpace> space;
  ViewTable views;
  SyncedMark mark;
  DamageTable damage;
  LogSyncer writer;
  StoreReads reads;
  std::optional<SegmentReclaimer> segment_reclaimer;
  // Of a store that opened them itself. First to go: they use all of the above.
  std::unique_ptr<ThreadExecutor> prefetch_thread;
  std::vector<std::unique_ptr<ThreadExecutor>> reader_threads;
  std::optional<ThreadExecutor> segment_thread;
  std::optional<ThreadExecutor> space_thread;
  std::optional<SpaceReclaimer> reclaimer;
  std::optional<DamagedStores> damaged_stores;
};

bool RocksLogStore::IsIn(const std::string& path) {
  // What cannot be read now is not missing: the start will say why.
  std::error_code error;
  if (!fs::exists(MarkPath(path), error)) return static_cast<bool>(error);
  // A start that moved a damaged database aside may have ended before it made the new one.
  if (fs::exists(path + "/db.damaged-1", error) || error) return true;
  const fs::directory_iterator files(path + "/db", error);
  if (error) return error != std::errc::no_such_file_or_directory;
  return files != fs::directory_iterator();
}

Result<std::unique_ptr<RocksLogStore>> RocksLogStore::Open(const RocksOptions& wanted,
                                                           Executor& writer) {
  std::error_code error;
  fs::create_directories(wanted.path, error);
  if (error) {
    return Error{ErrorCode::kIoError,
                 "cannot create the directory " + wanted.path + ": " + error.message()};
  }
  const auto disk = fs::space(wanted.path, error);
  RocksOptions options = FitToDisk(wanted, error ? 0 : static_cast<int64_t>(disk.capacity));
  const std::string mark_path = MarkPath(options.path);
  const bool is_new = !fs::exists(mark_path, error);
  if (error) {
    return Error{ErrorCode::kIoError, "cannot read " + mark_path + ": " + error.message()};
  }
  std::optional<SyncedMark> mark;
  if (!is_new) {
    TRY(FinishRebuild(options.path));
    if (options.keeps_parity) DatabaseParity(options.path + "/db").MendBeforeOpen();
    TRY_ASSIGN(SyncedMark old_mark, SyncedMark::Open(mark_path));
    mark.emplace(std::move(old_mark));
  }
  bool whole = true;
  if (!is_new) {
    TRY_ASSIGN(whole, ManifestReaches(options.path + "/db", mark->manifest()));
  }
  TRY(CheckKnown(options, {is_new ? 0 : mark->noted(), whole}));
  auto space = std::make_shared<DiskSpace>(options.path, options.min_free_bytes,
                                           StillToWrite(options), options.reserves_space);
  options.release_space = [weak = std::weak_ptr(space)](int64_t bytes) {
    const std::shared_ptr<DiskSpace> alive = weak.lock();
    return alive && alive->ReleaseBallast(bytes);
  };
  TRY(RemoveSpareFilesIfShort(options, space->usage().disk_free_bytes - RoomToStart(options)));
  TRY(space->MakeRoomToStart(options.path, RoomToStart(options)));
  TRY_ASSIGN(RocksOpened opened, whole ? OpenOrRebuild(options, is_new ? nullptr : &*mark, *space)
                                       : OpenNewInstead(options, "its MANIFEST is damaged"));
  ReachCrashPoint(kCrashAfterOpen);
  if (is_new) {
    // Only now: a store that has a mark and no database has lost it.
    TRY_ASSIGN(SyncedMark new_mark, SyncedMark::Open(mark_path));
    mark.emplace(std::move(new_mark));
    TRY(SyncFolder(options.path));
  }

  std::vector<std::unique_ptr<ThreadExecutor>> threads;
  StoreParts parts{.opened = std::move(opened),
                   .mark = *std::move(mark),
                   .space = std::move(space),
                   .readers = {},
                   .open_new_instead = [&options](const std::string& why) {
                     return OpenNewInstead(options, why);
                   }};
  for (int i = 0; i < options.reader_threads; ++i) {
    threads.push_back(std::make_unique<ThreadExecutor>("store-read-" + std::to_string(i)));
    parts.readers.push_back(threads.back().get());
  }
  auto prefetch_thread = std::make_unique<ThreadExecutor>("store-prefetch");
  parts.prefetcher = prefetch_thread.get();
  TRY_ASSIGN(std::unique_ptr<RocksLogStore> store, OpenOn(std::move(parts), writer));
  Impl& impl = *store->impl_;
  impl.prefetch_thread = std::move(prefetch_thread);
  impl.reader_threads = std::move(threads);
  TRY(CompleteStoreRows(&impl.db, options));
  impl.space->Tend();
  store->ReclaimSegmentsOn(impl.segment_thread.emplace("store-segments"));
  impl.reclaimer.emplace(impl.SpaceOn(impl.space_thread.emplace("store-space")),
                         *impl.segment_reclaimer);
  impl.damaged_stores.emplace(options.path, *impl.space_thread);
  return store;
}

Result<std::unique_ptr<RocksLogStore>> RocksLogStore::OpenOn(StoreParts parts, Executor& writer) {
  const auto make = [&writer](StoreParts from,
                              LoadedLogs logs) -> Result<std::unique_ptr<RocksLogStore>> {
    const auto suspects = std::move(logs.suspects);
    auto impl = std::make_unique<Impl>(std::move(from), std::move(logs), writer);
    for (const auto& [group, entries] : suspects) TRY(impl->writer.ConfirmDamage(group, entries));
    return std::unique_ptr<RocksLogStore>(new RocksLogStore(std::move(impl)));
  };
  Result<LoadedLogs> loaded = LoadAndSettle(parts.opened, &parts.mark, *parts.space);
  if (loaded.ok()) return make(std::move(parts), *std::move(loaded));
  if (loaded.error().code != ErrorCode::kDataCorrupt) return loaded.error();
  {
    const RocksDb closed = std::move(parts.opened.db);
  }
  TRY_ASSIGN(RocksOpened instead, parts.open_new_instead(loaded.error().message));
  // An open database cannot be assigned to, so all parts are put together anew.
  StoreParts anew{.opened = std::move(instead),
                  .mark = std::move(parts.mark),
                  .space = std::move(parts.space),
                  .readers = std::move(parts.readers),
                  .open_new_instead = nullptr,
                  .prefetcher = parts.prefetcher};
  TRY_ASSIGN(LoadedLogs nothing, LoadAndSettle(anew.opened, &anew.mark, *anew.space));
  return make(std::move(anew), std::move(nothing));
}

RocksLogStore::RocksLogStore(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}
RocksLogStore::~RocksLogStore() = default;

void RocksLogStore::Stop() { impl_->StopThreads(); }

Status RocksLogStore::StopAndFlush() {
  const RocksDb& db = impl_->db;
  FlushPace::Lift(*db.db->GetDBOptions().rate_limiter);
  Stop();
  if (impl_->writer.met_io_error()) return {};
  TRY(impl_->mark.CheckFolder());  // RocksDB creates tables by their paths
  TRY(FlushIfThereIsRoom(db, *impl_->space));
  if (db.parity) db.parity->OnManifestGrew();  // the flush may return before its listener has run
  return impl_->mark.Note(impl_->mark.noted(), db.Manifest());
}

void RocksLogStore::ReclaimSegmentsOn(Executor& executor) {
  CHECK(!impl_->segment_reclaimer);
  impl_->segment_reclaimer.emplace(impl_->SpaceOn(executor));
}

Result<std::vector<GroupState>> RocksLogStore::Load() {
  std::vector<GroupState> states;
  for (const GroupId group : Groups()) {
    TRY_ASSIGN(GroupState state, LoadState(impl_->db, group, *impl_->writer.Find(group)));
    states.push_back(std::move(state));
  }
  return states;
}

bool RocksLogStore::may_have_lost_groups() const { return impl_->writer.lost_groups(); }

bool RocksLogStore::WasErased(GroupId group) const { return impl_->views.WasErased(group); }

void RocksLogStore::ForgetLostGroups(GroupId next, Executor& reply_to, Callback<Status> done) {
  impl_->writer.Run([impl = impl_.get(), next, &reply_to, done = std::move(done)]() mutable {
    Reply(reply_to, std::move(done), impl->writer.ForgetLostGroups(next));
  });
}

void RocksLogStore::Reload(GroupId group, Executor& reply_to, Callback<Result<GroupState>> done) {
  impl_->writer.Run([impl = impl_.get(), group, &reply_to, done = std::move(done)]() mutable {
    const GroupLog* log = impl->writer.Find(group);
    if (log == nullptr) {
      return Reply<Result<GroupState>>(
          reply_to, std::move(done),
          Error{ErrorCode::kNotFound,
                "the store holds nothing of group " + std::to_string(group.value())});
    }
    Reply(reply_to, std::move(done), LoadState(impl->db, group, *log));
  });
}

void RocksLogStore::Persist(GroupWrite write, Executor& reply_to, Callback<Status> done) {
  impl_->writer.Submit(std::move(write), reply_to, std::move(done));
}

void RocksLogStore::Read(GroupId group, raft::IndexRange range, size_t max_bytes,
                         Executor& reply_to, Callback<Entries> done) {
  impl_->reads.Read(group, range, max_bytes, reply_to, std::move(done));
}

void RocksLogStore::ReadOffset(GroupId group, int64_t offset, raft::Index last, size_t max_bytes,
                               Executor& reply_to, Callback<Entries> done) {
  impl_->reads.ReadOffset(group, offset, last, max_bytes, reply_to, std::move(done));
}

void RocksLogStore::FindTimestamp(GroupId group, int64_t timestamp_ms, raft::Index last,
                                  Executor& reply_to, Callback<Result<OffsetAndTime>> done) {
  impl_->reads.FindTimestamp(group, timestamp_ms, last, reply_to, std::move(done));
}

void RocksLogStore::ReadSparse(GroupId group, Executor& reply_to,
                               Callback<Result<std::vector<SparseRow>>> done) {
  impl_->reads.ReadSparse(group, reply_to, std::move(done));
}

void RocksLogStore::ReadAborted(GroupId group, int64_t offset, int64_t end_offset,
                                Executor& reply_to,
                                Callback<Result<std::vector<AbortedTransaction>>> done) {
  impl_->reads.ReadAborted(group, offset, end_offset, reply_to, std::move(done));
}

void RocksLogStore::ReadCheckpoint(GroupId group, Executor& reply_to,
                                   Callback<Result<Checkpoint>> done) {
  impl_->reads.ReadCheckpoint(group, reply_to, std::move(done));
}

void RocksLogStore::Verify(GroupId group, raft::IndexRange range, size_t max_bytes,
                           Executor& reply_to, Callback<Result<Verified>> done) {
  impl_->reads.Verify(group, range, max_bytes, reply_to, std::move(done));
}

void RocksLogStore::ScrubFile(uint64_t place, Executor& reply_to,
                              Callback<Result<FileScrub>> done) {
  Impl* const impl = impl_.get();
  auto go_on = [impl, place, &reply_to, done = std::move(done)](const FileScrub& before) mutable {
    // A table takes long to read, and no reader waits for this thread.
    impl->prefetch_thread->Post([impl, place, &reply_to, before, done = std::move(done)]() mutable {
      Result<FileScrub> found = ScrubNextFile(impl->db, *impl->space, place);
      if (found.ok()) found->Add(before);
      Reply(reply_to, std::move(done), std::move(found));
    });
  };
  if (place != 0) return go_on({});
  impl->writer.Run([impl, go_on = std::move(go_on)]() mutable {
    go_on(ScrubMark(impl->mark, MarkPath(impl->db.path)));
  });
}

DamageTable& RocksLogStore::damage() { return impl_->damage; }

std::vector<GroupId> RocksLogStore::Groups() const { return impl_->views.Groups(); }

std::vector<std::string> RocksLogStore::MissingFiles() const {
  const RocksDb& db = impl_->db;
  std::vector<std::string> files;
  uint64_t manifest_bytes = 0;
  db.db->GetLiveFiles(files, &manifest_bytes, /*flush_memtable=*/false).PermitUncheckedError();
  for (std::string& file : files) file.insert(0, db.db->GetName());
  files.push_back(MarkPath(db.path));
  for (const uint64_t segment : db.segments->List()) files.push_back(db.segments->NameOf(segment));
  std::erase_if(files, [](const std::string& file) {
    std::error_code error;
    return fs::exists(file, error) || error;
  });
  return files;
}

std::vector<DamagedStore> RocksLogStore::damaged_stores() const {
  return impl_->damaged_stores ? impl_->damaged_stores->List() : std::vector<DamagedStore>();
}

void RocksLogStore::RemoveDamagedStores(Executor& reply_to, Callback<Status> done) {
  if (!impl_->damaged_stores) return Reply(reply_to, std::move(done), Status());
  impl_->damaged_stores->Remove(ReplyingOn(reply_to, std::move(done)));
}

void RocksLogStore::EraseDeleted(Executor& reply_to, Callback<Status> done) {
  EraseDeletedRecords(impl_->db, impl_->writer, impl_->segment_reclaimer.value(),
                      impl_->reclaimer ? &*impl_->reclaimer : nullptr,
                      ReplyingOn(reply_to, std::move(done)));
}

bool RocksLogStore::cannot_compact() const { return *impl_->db.cannot_compact; }

void RocksLogStore::SetMinFreeBytes(int64_t bytes) { impl_->space->SetMinFreeBytes(bytes); }

LogStore::Usage RocksLogStore::usage() const {
  Usage usage = impl_->space->usage();
  usage.writing_us = impl_->writer.writing_us();
  return usage;
}

int64_t RocksLogStore::min_free_bytes() const { return impl_->space->min_free_bytes(); }

std::optional<int64_t> RocksLogStore::LogBytes(GroupId group) const {
  const auto view = impl_->views.Find(group);
  return view == nullptr ? std::nullopt : std::optional(view->bytes);
}

StoreStats RocksLogStore::stats() const {
  return {.writer = impl_->writer.stats(), .cold_read = impl_->reads.latency()};
}

}  // namespace jangada::storage
