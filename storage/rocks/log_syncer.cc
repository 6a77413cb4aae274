#include "storage/rocks/log_syncer.h"

#include <algorithm>
#include <unordered_set>

#include "base/coding.h"
#include "base/crc32c.h"
#include "base/log.h"
#include "storage/disk/crash_points.h"
#include "storage/markers.h"

namespace jangada::storage {
namespace {

/// So much more than a write needs is asked of the disk, for those that follow it.
constexpr size_t kSpareBytes = 2 << 20;
/// See GroupLog::bulk_until_us.
constexpr int64_t kBulkUs = 1'000'000;

}  // namespace

LogSyncer::LogSyncer(const Context& context, Groups groups, const std::vector<GroupId>& erased,
                     bool lost_groups, const std::optional<LogPosition>& position, uint32_t format)
    : context_(context),
      small_bytes_(context.db.segment_options.min_sync_bytes / 4),
      groups_(std::move(groups)),
      budget_(context.db.segment_options.min_sync_bytes),
      lost_groups_(lost_groups),
      format_(format) {
  for (const GroupId id : erased) context_.views.SetErased(id);
  for (const auto& [id, log] : groups_) context_.views.Set(id, log.View());
  if (position) segments_.emplace(context_.db, *position);
  SealSegments();
}

void LogSyncer::Drain() {
  TakeFromQueue();
  RunTasks();
  NoteWriting(true);  // to ask how much space there is takes the disk, too
  TakeRound();
  Sync();
  Answer();
  SealSegments();
  bool post = false;
  {
    const std::lock_guard lock(mutex_);
    left_over_ = pending_.size();
    post = drain_posted_ = left_over_ > 0 || !queue_.empty();
    NoteWriting(post);
  }
  if (post) context_.executor.Post([this] { Drain(); });
}

void LogSyncer::RunTasks() {
  while (!pending_.empty() && std::holds_alternative<Callback<>>(pending_.front())) {
    Callback<> task = std::get<Callback<>>(std::move(pending_.front()));
    pending_.pop_front();
    task();
    NoteWriting(true);
  }
}

void LogSyncer::TakeRound() {
  admitted_bytes_ = 0;
  size_t bytes = 0;
  const bool only_small = TakeUpTo(small_bytes_, &bytes) && !gave_way_ && budget_.SmallSyncsPay();
  if (!only_small) TakeUpTo(SIZE_MAX, &bytes);
  std::erase_if(pending_, [](const Item& item) {
    const auto* write = std::get_if<Write>(&item);
    return write != nullptr && write->taken;
  });
  gave_way_ = only_small && !pending_.empty();
}

bool LogSyncer::TakeUpTo(size_t largest, size_t* bytes) {
  bool took = false;
  const bool may_split = segments_ && largest > small_bytes_;
  size_t room = may_split ? budget_.bytes(context_.executor.NowUs()) : SIZE_MAX;
  std::unordered_set<GroupId> held_up;  // by a larger write of their own
  for (Item& item : pending_) {
    auto* const write = std::get_if<Write>(&item);
    if (write == nullptr) break;
    if (write->taken) continue;
    const bool is_ordered = write->write.replacements.empty();
    if (write->bytes > largest && is_ordered) held_up.insert(write->write.group);
    if (write->bytes > largest || held_up.contains(write->write.group)) continue;
    const size_t left = write->bytes - write->placement.bytes();
    // None behind it either: they may be of its group.
    if (took && *bytes + std::min(left, room) > budget_.batch_bytes()) break;
    if (took && left > room && room < small_bytes_) break;  // not worth an extent
    took = true;
    if (left > room && TakePart(write, room)) break;
    *bytes += left;
    room -= std::min(left, room);
    Take(write);
  }
  return took;
}

bool LogSyncer::TakePart(Write* write, size_t bytes) {
  if (failed_ || !Admits(*write)) return false;
  return !write->placement.Place(EntriesToPlace(write->write), bytes, &segments_->frames());
}

const std::vector<raft::Entry>& LogSyncer::EntriesToPlace(const GroupWrite& write) const {
  const bool places_replacements = format_ >= kRewriteStoreFormat && !write.replacements.empty();
  return places_replacements ? write.replacements : write.entries;
}

bool LogSyncer::Admits(const Write& write) {
  if (write.write.chain && write.write.chain->is_broken) return false;
  const size_t bytes = write.bytes - write.placement.bytes();
  // A move frees more than it takes, so it may use the space that new records leave alone.
  if (write.moved_at_revision) {
    return context_.space.HasRoom(static_cast<int64_t>(bytes + kSpareBytes));
  }
  // So may a rewrite, as long as a flush has room, without which nothing is freed.
  if (!write.write.replacements.empty() && bytes > 0) {
    return context_.space.AdmitsRecords(bytes) ||
           context_.space.HasRoom(static_cast<int64_t>(2 * bytes + kSpareBytes) +
                                  context_.db.BufferedBytes());
  }
  if (bytes > admitted_bytes_) {
    // The file system is asked once a round, unless space is short.
    if (!context_.space.AdmitsRecords(bytes + kSpareBytes)) {
      return context_.space.AdmitsRecords(bytes);
    }
    admitted_bytes_ = bytes + kSpareBytes;
  }
  admitted_bytes_ -= bytes;
  return true;
}

void LogSyncer::NoteAppend(size_t bytes, GroupLog* log) {
  const int64_t now_us = context_.executor.NowUs();
  if (bytes > SyncBudget::kSmallAppendBytes) {
    log->bulk_until_us = now_us + kBulkUs;
  } else if (now_us >= log->bulk_until_us) {
    budget_.OnSmallAppend(now_us);
  }
}

void LogSyncer::SealSegments() {
  if (!segments_ || failed_) return;
  uint64_t below = segments_->frames().position().segment;
  if (below == sealed_below_) return;
  for (const Item& item : pending_) {
    const auto* write = std::get_if<Write>(&item);
    if (write == nullptr || write->placement.extents().empty()) continue;
    below = std::min(below, write->placement.extents().front().segment);  // its rows are to come
  }
  segments_->SealBelow(below);
  sealed_below_ = below;
}

void LogSyncer::Take(Write* write) {
  write->taken = true;
  Status answer = failed_ ? Status(*failed_) : AddToBatch(write);
  if (!answer.ok() && answer.error().code == ErrorCode::kIoError && !failed_) {
    failed_ = answer.error();
    batch_.Clear();
  }
  waiting_.push_back({write->reply_to, std::move(write->done), std::move(answer)});
}

Status LogSyncer::AddToBatch(Write* pending) {
  const GroupWrite& write = pending->write;
  if (!Admits(*pending)) {
    ++refused_writes_;
    if (write.chain) write.chain->is_broken = true;
    return Error{ErrorCode::kDiskFull,
                 "the disk has no space for more records; free some space or shorten retention"};
  }
  const auto known = groups_.find(write.group);
  const bool rewrites = !write.replacements.empty() && !pending->moved_at_revision;
  const bool removes =
      known != groups_.end() && (rewrites || RowEncoder::NeedsWrittenRows(write, known->second));
  const bool may_be_erased = known == groups_.end() && batch_erases_;
  if ((removes || may_be_erased) &&
      std::find(touched_.begin(), touched_.end(), write.group) != touched_.end()) {
    Sync();
    Answer();
  }
  if (failed_) return *failed_;
  batch_removes_ |= removes;
  batch_erases_ |= write.erase;

  if (!write.replacements.empty()) {
    return known == groups_.end() ? Status() : AddReplacements(pending, &known->second);
  }

  const bool is_new = known == groups_.end() || write.erase;
  const bool stays = !write.erase || write.hard_state || write.install || !write.entries.empty();
  GroupLog& log = groups_[write.group];
  RowEncoder writer(context_.db, &batch_, write.group, &log);
  touched_.push_back(write.group);
  const int64_t gone_before = log.bytes_gone;
  const int64_t held_before = log.bytes();
  const bool was_damaged = log.damaged;
  if (write.erase || (write.install && !write.install->keep_suffix)) {
    NoteOverwritten(write.group, {0, UINT64_MAX});
  } else if (!write.entries.empty()) {
    NoteOverwritten(write.group, {write.entries.front().first_index(), UINT64_MAX});
  }
  if (write.erase) {
    batch_dropped_bytes_ += held_before;
    writer.Erase();
    if (!stays) {
      writer.NoteErased();
      groups_.erase(write.group);
      return {};
    }
  }
  if (segments_) pending->placement.Place(write.entries, SIZE_MAX, &segments_->frames());
  const Status applied =
      is_new ? writer.Make(write, pending->placement, lost_groups_ || was_damaged || write.joins)
             : writer.Apply(write, pending->placement);
  if (segments_ && applied.ok() && !write.entries.empty()) {
    segments_->AddToDirectories(write, pending->placement, &batch_);
    NoteAppend(pending->bytes, &log);
  }
  if (!is_new) batch_dropped_bytes_ += log.bytes_gone - gone_before;
  NoteOverwritten(write.group, {0, log.first - 1});
  return applied;
}

Status LogSyncer::AddReplacements(Write* pending, GroupLog* log) {
  const GroupWrite& write = pending->write;
  if (pending->moved_at_revision.value_or(log->revision) != log->revision) return {};
  const Replacer::Target target{*log, batch_, segments_ ? &*segments_ : nullptr, pending->placement,
                                format_};
  if (pending->moved_at_revision) moved_bytes_ += pending->bytes;
  TRY_ASSIGN(const Replacer::Ranges changed, pending->moved_at_revision
                                                 ? replacer_.Move(write, target)
                                                 : replacer_.Rewrite(write, target));
  for (const raft::IndexRange range : changed) NoteOverwritten(write.group, range);
  if (!changed.empty()) touched_.push_back(write.group);
  return {};
}

void LogSyncer::NoteOverwritten(GroupId group, raft::IndexRange range) {
  if (!context_.damage.empty()) overwritten_.emplace_back(group, range);
}

void LogSyncer::Sync() {
  const Status done = WriteAndSync();
  if (done.ok()) return;
  for (Waiting& waiting : waiting_) {
    if (waiting.answer.ok()) waiting.answer = done;
  }
}

Status LogSyncer::WriteAndSync() {
  if (failed_) return *failed_;
  const size_t payload_bytes = segments_ ? segments_->frames().payload_bytes() : 0;
  if (batch_.Count() == 0 && payload_bytes == 0) return {};
  ReachCrashPoint(kCrashBeforeSync);
  NoteWriting(true);
  const size_t bytes = batch_.GetDataSize() + payload_bytes;
  written_bytes_ += bytes;
  group_writes_ += touched_.size();
  const int64_t began_us = context_.executor.NowUs();
  const rocksdb::Status status = segments_ ? segments_->WriteAndSync(&batch_, context_.space)
                                           : context_.db.WriteSynced(&batch_);
  const int64_t took_us = context_.executor.NowUs() - began_us;
  sync_latency_.Record(took_us);
  budget_.OnSync(bytes, took_us);
  batch_.Clear();
  if (!status.ok()) {
    met_io_error_ = status.IsIOError();
    failed_ = Error{ErrorCode::kIoError,
                    "writing to the store failed, so nothing is known of the disk "
                    "any more and the node must stop: " +
                        status.ToString()};
    log::Error("writing to the store failed error=\"{}\"", status.ToString());
    return *failed_;
  }
  ReachCrashPoint(kCrashAfterSync);
  const ManifestLength manifest = context_.db.manifest_grew->exchange(false)
                                      ? context_.db.Manifest()
                                      : context_.mark.manifest();
  const uint64_t synced =
      segments_ ? segments_->frames().position().frame : context_.db.db->GetLatestSequenceNumber();
  if (const Status noted = context_.mark.Note(synced, manifest); !noted.ok()) {
    failed_ = noted.error();
    return *failed_;
  }
  ReachCrashPoint(kCrashAfterMark);
  Publish();
  NoteWriting(true);  // what comes next in this round
  return {};
}

void LogSyncer::Publish() {
  for (const GroupId group : touched_) {
    const auto log = groups_.find(group);
    if (log == groups_.end()) {
      context_.views.SetErased(group);
    } else {
      context_.views.Set(group, log->second.View());
    }
  }
  touched_.clear();
  for (const auto& [group, range] : std::exchange(overwritten_, {})) {
    context_.damage.Remove(group, range);
  }
  for (const auto& [group, suspects] : replacer_.OnSynced()) {
    (void)ConfirmDamage(group, suspects);  // else the next read finds them
  }
  batch_erases_ = false;
  bytes_dropped_ += std::exchange(batch_dropped_bytes_, 0);
  if (std::exchange(batch_removes_, false)) ++removals_;
}

void LogSyncer::Answer() {
  // One post for each executor, not for each write: a sync of a thousand groups wakes a shard once.
  // In the order of the writes, not of addresses, so that a simulated run can be replayed.
  using Answers = std::vector<std::pair<Callback<Status>, Status>>;
  std::vector<std::pair<Executor*, Answers>> by_executor;
  for (Waiting& waiting : waiting_) {
    auto known = std::find_if(by_executor.begin(), by_executor.end(),
                              [&](const auto& entry) { return entry.first == waiting.reply_to; });
    if (known == by_executor.end()) {
      known = by_executor.emplace(known, waiting.reply_to, Answers());
    }
    known->second.emplace_back(std::move(waiting.done), std::move(waiting.answer));
  }
  waiting_.clear();
  for (auto& [executor, list] : by_executor) {
    executor->Post([list = std::move(list)]() mutable {
      for (auto& [done, answer] : list) done(std::move(answer));
    });
  }
}

const GroupLog* LogSyncer::Find(GroupId group) const {
  const auto log = groups_.find(group);
  return log == groups_.end() ? nullptr : &log->second;
}

Result<size_t> LogSyncer::ConfirmDamage(GroupId group, const std::vector<Suspect>& suspects) {
  if (failed_) return *failed_;
  const GroupLog* const log = Find(group);
  if (log == nullptr) return size_t{0};
  const auto view = log->View();
  const EntryChecker checker(context_.db, group, *view);
  size_t damaged = 0;
  std::vector<DamagedEntry> news;
  for (const Suspect& suspect : suspects) {
    TRY_ASSIGN(const std::optional<DamagedEntry> entry, checker.Confirm(suspect));
    damaged += entry ? 1 : 0;
    if (entry && context_.damage.Add(group, *entry)) news.push_back(*entry);
  }
  if (!news.empty()) {
    log::Error("a damaged entry was found group={} index={} count={} offset={}", group.value(),
               news.front().position.index, news.size(), news.front().base_offset);
  }
  return damaged;
}

int64_t LogSyncer::writing_us() const {
  const int64_t since_us = writing_since_us_;
  return since_us == 0 ? 0 : std::max<int64_t>(0, context_.executor.NowUs() - since_us);
}

WriterStats LogSyncer::stats() const {
  WriterStats stats{.sync = sync_latency_.Snapshot(),
                    .group_writes = group_writes_,
                    .written_bytes = written_bytes_,
                    .moved_bytes = moved_bytes_,
                    .refused_writes = refused_writes_,
                    .writing_us = writing_us(),
                    .damage_found = context_.damage.totals().found,
                    .dropped_bytes = bytes_dropped_,
                    .lost_groups = lost_groups_};
  const std::lock_guard lock(mutex_);
  stats.queue = queue_.size() + left_over_;
  return stats;
}

Status LogSyncer::UpgradeTo(uint32_t format) {
  if (failed_) return *failed_;
  if (format <= format_) return {};
  ReachCrashPoint(kCrashBeforeUpgrade);
  const RocksDb& db = context_.db;
  std::optional<LogPosition> start;
  if (!segments_) {
    // Frame numbers go on from the sequence number after this write, so the mark keeps its meaning.
    constexpr uint32_t kRows = 4;  // the format, and a position in each family
    const uint64_t frame = db.db->GetLatestSequenceNumber() + kRows;
    const Result<LogPosition> made = StartNewSegment(*db.segments, {.frame = frame});
    if (!made.ok()) {
      log::Warn("the store keeps format 1 until its next start reason=\"{}\"",
                made.error().message);
      return {};
    }
    start = *made;
    db.PutPosition(*start, &batch_);
    CHECK_EQ(batch_.Count() + 1, kRows);
  }
  db.PutFormat(format, &batch_);
  TRY(WriteAndSync());
  if (start) segments_.emplace(db, *start);
  format_ = format;
  SealSegments();
  NoteWriting(false);
  log::Info("upgraded the store format={}", format);
  return {};
}

Result<uint64_t> LogSyncer::SealNewestSegment() {
  if (failed_) return *failed_;
  if (!segments_) return uint64_t{0};
  // It gives up the blocks that it keeps for votes.
  if (!context_.space.HasRoom(2 * static_cast<int64_t>(segments_->frames().reserve_bytes()))) {
    return Error{ErrorCode::kDiskFull, "the disk has no space for a new segment"};
  }
  segments_->frames().EndSegment();
  context_.db.PutFormat(format_, &batch_);  // a frame needs a row
  TRY(WriteAndSync());
  SealSegments();
  return sealed_below_.load();
}

Status LogSyncer::ForgetLostGroups(GroupId next) {
  batch_.Delete(context_.db.meta, MetaKey(kStoreRows, MetaTag::kLostGroups));
  std::string below;
  AppendBig(&below, next.value());
  batch_.Put(context_.db.meta, MetaKey(kStoreRows, MetaTag::kErasedBelow), below);
  TRY(WriteAndSync());
  context_.views.SetErasedBelow(next);
  lost_groups_ = false;
  return {};
}

}  // namespace jangada::storage
