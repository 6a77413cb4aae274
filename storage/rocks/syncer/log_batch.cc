#include "storage/rocks/syncer/log_batch.h"

#include <algorithm>
#include <string>
#include <utility>

#include "base/coding.h"
#include "storage/rocks/entries/row_encoder.h"

namespace jangada::storage {
namespace {

bool RemovesEntries(const PendingWrite& pending, const GroupLog& log) {
  const bool rewrites = !pending.write.replacements.empty() && !pending.moved_at_revision;
  return rewrites || RowEncoder::NeedsWrittenRows(pending.write, log);
}

}  // namespace

LogBatch::LogBatch(const RocksDb& db, ViewTable& views, SegmentLog& segments,
                   DamageRecorder& damage, LoadedLogs loaded)
    : db_(db),
      views_(views),
      segments_(segments),
      damage_(damage),
      logs_(std::move(loaded.groups)) {
  totals_.lost_groups = loaded.lost_groups;
  for (const GroupId id : loaded.erased) views_.SetErased(id);
  for (const auto& [id, log] : logs_) views_.Set(id, log.View());
  views_.SetErasedBelow(loaded.erased_below);
}

const GroupLog* LogBatch::Find(GroupId group) const {
  const auto log = logs_.find(group);
  return log == logs_.end() ? nullptr : &log->second;
}

bool LogBatch::MustSyncBefore(const PendingWrite& pending) const {
  const GroupLog* const log = Find(pending.write.group);
  const bool may_conflict = log == nullptr ? effects_.erases_group : RemovesEntries(pending, *log);
  return may_conflict && std::ranges::find(touched_, pending.write.group) != touched_.end();
}

Status LogBatch::Add(PendingWrite* pending) {
  const auto known = logs_.find(pending->write.group);
  const bool is_known = known != logs_.end();
  effects_.removes_entries |= is_known && RemovesEntries(*pending, known->second);
  effects_.erases_group |= pending->write.erase;
  if (pending->write.replacements.empty()) return AddWrite(pending, is_known);
  return is_known ? AddReplacements(pending, &known->second) : Status();
}

Status LogBatch::AddWrite(PendingWrite* pending, bool is_known) {
  const GroupWrite& write = pending->write;
  const bool is_new = !is_known || write.erase;
  const bool stays = !write.erase || write.hard_state || write.install || !write.entries.empty();
  GroupLog& log = logs_[write.group];
  RowEncoder encoder(db_, &rows_, write.group, &log);
  touched_.push_back(write.group);
  const int64_t gone_before = log.bytes_gone;
  const bool was_damaged = log.damaged;
  if (write.erase || (write.install && !write.install->keep_suffix)) {
    damage_.NoteOverwritten(write.group, {0, UINT64_MAX});
  } else if (!write.entries.empty()) {
    damage_.NoteOverwritten(write.group, {write.entries.front().first_index(), UINT64_MAX});
  }
  if (write.erase) {
    effects_.dropped_bytes += log.bytes();
    encoder.Erase();
    if (!stays) {
      encoder.NoteErased();
      logs_.erase(write.group);
      return {};
    }
  }
  pending->placement.Place(write.entries, SIZE_MAX, &segments_.frames());
  Status applied =
      is_new ? encoder.Make(write, pending->placement, lost_groups() || was_damaged || write.joins)
             : encoder.Apply(write, pending->placement);
  if (applied.ok() && !write.entries.empty()) {
    segments_.AddToDirectories(write, pending->placement, &rows_);
  }
  if (!is_new) effects_.dropped_bytes += log.bytes_gone - gone_before;
  damage_.NoteOverwritten(write.group, {0, log.first - 1});
  return applied;
}

Status LogBatch::AddReplacements(PendingWrite* pending, GroupLog* log) {
  const GroupWrite& write = pending->write;
  if (pending->moved_at_revision.value_or(log->revision) != log->revision) return {};
  const Replacer::Target target{*log, rows_, segments_, pending->placement};
  if (pending->moved_at_revision) totals_.moved_bytes += pending->bytes;
  TRY_ASSIGN(const Replacer::Ranges changed, pending->moved_at_revision
                                                 ? replacer_.Move(write, target)
                                                 : replacer_.Rewrite(write, target));
  for (const raft::IndexRange range : changed) damage_.NoteOverwritten(write.group, range);
  if (!changed.empty()) touched_.push_back(write.group);
  return {};
}

void LogBatch::ForgetLostGroups(GroupId next) {
  rows_.Delete(db_.meta, MetaKey(kStoreRows, MetaTag::kLostGroups));
  std::string below;
  AppendBig(&below, next.value());
  rows_.Put(db_.meta, MetaKey(kStoreRows, MetaTag::kErasedBelow), below);
  effects_.erased_below = next;
}

void LogBatch::Publish() {
  for (const GroupId group : touched_) {
    const GroupLog* const log = Find(group);
    log == nullptr ? views_.SetErased(group) : views_.Set(group, log->View());
  }
  touched_.clear();
  damage_.OnSynced();
  for (const auto& [group, suspects] : replacer_.OnSynced()) {
    (void)damage_.Confirm(group, Find(group), suspects);  // else the next read finds them
  }
  const Effects effects = std::exchange(effects_, Effects());
  totals_.bytes_dropped += effects.dropped_bytes;
  if (effects.removes_entries) ++totals_.removals;
  if (effects.erased_below) {
    views_.SetErasedBelow(*effects.erased_below);
    totals_.lost_groups = false;
  }
}

}  // namespace jangada::storage
