#include "storage/rocks/syncer/damage_recorder.h"

#include <optional>

#include "base/log.h"

namespace jangada::storage {

Result<size_t> DamageRecorder::Confirm(GroupId group, const GroupLog* log,
                                       const std::vector<Suspect>& suspects) {
  if (log == nullptr) return size_t{0};
  const auto view = log->View();
  const EntryChecker checker(db_, group, *view);
  size_t damaged = 0;
  std::vector<DamagedEntry> news;
  for (const Suspect& suspect : suspects) {
    TRY_ASSIGN(const std::optional<DamagedEntry> entry, checker.Confirm(suspect));
    damaged += entry ? 1 : 0;
    if (entry && table_.Add(group, *entry)) news.push_back(*entry);
  }
  if (!news.empty()) {
    log::Error("a damaged entry was found group={} index={} count={} offset={}", group.value(),
               news.front().position.index, news.size(), news.front().base_offset);
  }
  return damaged;
}

void DamageRecorder::NoteOverwritten(GroupId group, raft::IndexRange range) {
  if (!table_.empty()) overwritten_.emplace_back(group, range);
}

void DamageRecorder::OnSynced() {
  for (const auto& [group, range] : std::exchange(overwritten_, {})) table_.Remove(group, range);
}

}  // namespace jangada::storage
