#include "storage/rocks/log_syncer.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/crc32c.h"
#include "storage/disk/crash_points.h"
#include "storage/markers.h"

namespace jangada::storage {
namespace {

/// A smaller write may stay in its rows, which have no use for the CRC.
constexpr size_t kChecksumEarlyBytes = 4 << 10;

size_t RecordBytes(const GroupWrite& write) {
  size_t bytes = 0;
  for (const std::vector<raft::Entry>* entries : {&write.entries, &write.replacements}) {
    for (const raft::Entry& entry : *entries) {
      if (HoldsProducedRecords(entry)) bytes += entry.size();
    }
  }
  return bytes;
}

}  // namespace

LogSyncer::LogSyncer(const Context& context, LoadedLogs loaded)
    : db_(context.db),
      executor_(context.executor),
      queue_(executor_),
      scheduler_(executor_, db_.segment_options.min_sync_bytes),
      admission_(db_, context.space),
      damage_(db_, context.damage),
      committer_(db_, context.space, context.mark, executor_, loaded.position),
      batch_(db_, context.views, committer_.segments(), damage_, std::move(loaded)) {
  SealSegments();
}

void LogSyncer::Submit(GroupWrite write, Executor& reply_to, Callback<Status> done) {
  const size_t bytes = RecordBytes(write);
  // On the caller's thread: there are many of those, and one writer.
  for (raft::Entry& entry : write.entries) {
    const bool is_missing = entry.payload_crc == 0 && bytes >= kChecksumEarlyBytes;
    if (is_missing) entry.payload_crc = Crc32c(entry.payload.view());
  }
  Enqueue(PendingWrite{std::move(write), &reply_to, std::move(done), bytes});
}

void LogSyncer::Move(GroupWrite write, uint64_t revision, Executor& reply_to,
                     Callback<Status> done) {
  const size_t bytes = RecordBytes(write);
  Enqueue(PendingWrite{.write = std::move(write),
                       .reply_to = &reply_to,
                       .done = std::move(done),
                       .bytes = bytes,
                       .moved_at_revision = revision});
}

void LogSyncer::Run(Callback<> task) { Enqueue(std::move(task)); }

void LogSyncer::Enqueue(PendingItem item) {
  if (queue_.Push(std::move(item))) executor_.Post([this] { Drain(); });
}

void LogSyncer::Drain() {
  scheduler_.Refill(queue_);
  while (std::optional<Callback<>> task = scheduler_.PopTask()) {
    (*task)();
    queue_.NoteProgress();
  }
  queue_.NoteProgress();  // to ask how much space there is takes the disk, too
  admission_.BeginRound();
  scheduler_.TakeRound(*this);
  Sync();
  Answer();
  SealSegments();
  if (queue_.EndRound(scheduler_.size())) executor_.Post([this] { Drain(); });
}

bool LogSyncer::TakePart(PendingWrite* write, size_t bytes) {
  if (!committer_.status().ok() || !admission_.Admits(*write)) return false;
  const GroupWrite& whole = write->write;
  return !write->placement.Place(whole.replacements.empty() ? whole.entries : whole.replacements,
                                 bytes, &committer_.segments().frames());
}

void LogSyncer::Take(PendingWrite* write) {
  Status answer = AddToBatch(write);
  if (!answer.ok() && answer.error().code == ErrorCode::kIoError && committer_.status().ok()) {
    committer_.Fail(answer.error());
  }
  waiting_.push_back({write->reply_to, std::move(write->done), std::move(answer)});
}

Status LogSyncer::AddToBatch(PendingWrite* pending) {
  const GroupWrite& write = pending->write;
  if (!committer_.status().ok()) return committer_.status();
  if (!admission_.Admits(*pending)) return admission_.Refuse(write);
  if (batch_.MustSyncBefore(*pending)) {
    Sync();
    Answer();
    if (!committer_.status().ok()) return committer_.status();
  }
  TRY(batch_.Add(pending));
  if (write.replacements.empty() && !write.entries.empty()) {
    scheduler_.OnAppend(pending->bytes, &batch_.At(write.group));
  }
  return {};
}

void LogSyncer::Sync() {
  const Status done = WriteAndSync();
  if (done.ok()) return;
  for (Waiting& waiting : waiting_) {
    if (waiting.answer.ok()) waiting.answer = done;
  }
}

Status LogSyncer::WriteAndSync() {
  if (!committer_.status().ok()) return committer_.status();
  if (batch_.rows().Count() == 0 && committer_.segments().frames().payload_bytes() == 0) return {};
  ReachCrashPoint(kCrashBeforeSync);
  queue_.NoteProgress();
  TRY_ASSIGN(const FrameCommitter::Cost cost,
             committer_.Commit(&batch_.rows(), batch_.group_writes()));
  scheduler_.OnSync(cost.bytes, cost.took_us);
  batch_.Publish();
  queue_.NoteProgress();  // what comes next in this round
  return {};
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

void LogSyncer::SealSegments() {
  const uint64_t newest = committer_.segments().frames().position().segment;
  if (!committer_.status().ok() || newest == committer_.sealed_below()) return;
  // The rows of a write that is placed in part are still to come.
  committer_.SealBelow(std::min(newest, scheduler_.OldestSegmentInUse()));
}

Result<size_t> LogSyncer::ConfirmDamage(GroupId group, const std::vector<Suspect>& suspects) {
  if (!committer_.status().ok()) return committer_.status().error();
  return damage_.Confirm(group, Find(group), suspects);
}

Status LogSyncer::ForgetLostGroups(GroupId next) {
  batch_.ForgetLostGroups(next);
  return WriteAndSync();
}

Result<uint64_t> LogSyncer::SealNewestSegment() {
  if (!committer_.status().ok()) return committer_.status().error();
  TRY(committer_.EndSegment());
  db_.PutFormat(&batch_.rows());  // a frame needs a row
  TRY(WriteAndSync());
  SealSegments();
  return sealed_below();
}

WriterStats LogSyncer::stats() const {
  WriterStats stats = committer_.stats();
  stats.moved_bytes = batch_.moved_bytes();
  stats.refused_writes = admission_.refused_writes();
  stats.queue = queue_.size();
  stats.writing_us = writing_us();
  stats.damage_found = damage_.found();
  stats.dropped_bytes = bytes_dropped();
  stats.lost_groups = lost_groups();
  return stats;
}

}  // namespace jangada::storage
