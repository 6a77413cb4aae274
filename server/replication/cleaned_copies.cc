#include "server/replication/cleaned_copies.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/log.h"
#include "storage/cleaner/cleaned_entries.h"

namespace jangada::server {

Bytes CleanedCopies::CheckpointFor(std::span<const raft::Entry> entries) const {
  if (applier_.machine().clean_points().clean_point == 0 ||
      std::ranges::none_of(entries, storage::IsCleaned)) {
    return {};
  }
  return storage::EncodeCheckpoint(applier_.CheckpointAtBase());
}

bool CleanedCopies::Admit(raft::Message* message) {
  if (message->term < core_->term()) return true;  // the core only answers it
  if (const auto* install = std::get_if<raft::InstallSnapshot>(&message->body)) {
    return AdmitSnapshot(*install);
  }
  auto* append = std::get_if<raft::AppendRequest>(&message->body);
  if (append == nullptr || append->checkpoint.empty()) return true;
  std::vector<raft::Entry>& entries = append->entries;
  const auto last = std::find_if(entries.rbegin(), entries.rend(), storage::IsCleaned);
  if (last == entries.rend() || core_->TermAt(last->index) == last->term) return true;
  const Verdict verdict = Cover(append->checkpoint, last->index, {});
  if (verdict == Verdict::kLater) entries.clear();  // the leader sends them again
  return verdict != Verdict::kStopped;
}

/// The entries behind a snapshot may stay, and its state would then vouch for them.
bool CleanedCopies::AdmitSnapshot(const raft::InstallSnapshot& install) {
  const raft::Position last = install.meta.last;
  const bool keeps_entries = last.index > core_->commit() && last.index < core_->last() &&
                             core_->TermAt(last.index) == last.term;
  if (!keeps_entries) return true;
  OpenedCheckpoint opened = OpenSnapshot(install.data).value();
  const Result<bool> starts_over = MustStartOver(opened);
  if (!starts_over.ok() || !*starts_over) return true;
  driver_.StartOver(std::move(opened));
  return false;
}

CleanedCopies::Verdict CleanedCopies::Cover(const Bytes& checkpoint, raft::Index last,
                                            Callback<> durable) {
  Result<OpenedCheckpoint> opened = OpenSnapshot(checkpoint);
  const Result<bool> starts_over = opened.ok() ? MustStartOver(*opened) : opened.error();
  if (!starts_over.ok() || opened->contents.applied.index < last) {
    log::Warn("dropped cleaned entries whose checkpoint does not cover them group={}",
              core_.group().value());
    return Verdict::kLater;
  }
  const raft::Index covers = opened->contents.applied.index;
  // What a serving leader has under way builds on the state that it has.
  if (driver_.Serves() && covers > applier_.state().machine) return Verdict::kLater;
  if (*starts_over) {
    driver_.StartOver(*std::move(opened));
    return Verdict::kStopped;
  }
  if (!durable && covers <= checkpointer_.covered()) return Verdict::kTake;
  if (!checkpointer_.MayWriteAhead()) return Verdict::kLater;
  const int64_t log_start_offset = opened->checkpoint.log_start_offset;
  const int64_t old_start = applier_.machine().local_start_offset();
  if (const Status adopted = applier_.Adopt(opened->contents, log_start_offset); !adopted.ok()) {
    driver_.OnStoreError(Error{ErrorCode::kIoError, adopted.error().message});
    return Verdict::kStopped;
  }
  checkpointer_.WriteAhead(std::move(durable));
  if (applier_.machine().local_start_offset() > old_start) checkpointer_.OnLogStartMoved();
  driver_.ScheduleTurn();
  return Verdict::kTake;
}

Result<bool> CleanedCopies::MustStartOver(const OpenedCheckpoint& opened) const {
  const CheckpointState& contents = opened.contents;
  TRY_ASSIGN(const CleanPoints theirs,
             applier_.machine().CleanPointsIn(contents.machine.view(), contents.next_offset));
  const LogBase& base = applier_.state().base;
  return theirs.cleaned_everywhere > cleaning_.promised() &&
         theirs.cleaned_everywhere > base.next_offset && core_->last() > base.meta.last.index;
}

}  // namespace jangada::server
