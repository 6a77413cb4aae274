#include "storage/rocks/replacer.h"

#include <set>
#include <utility>

#include "storage/disk/crash_points.h"
#include "storage/rocks/entries/log_rewriter.h"
#include "storage/rocks/entries/row_encoder.h"

namespace jangada::storage {
namespace {

/// A row `R` is written anew with each rewrite that adds to it.
constexpr size_t kMaxSegmentsInRow = 256;

}  // namespace

void Replacer::Place(const GroupWrite& write, const Target& target) {
  target.placement.Place(write.replacements, SIZE_MAX, &target.segments.frames());
  target.segments.AddToDirectories(write, target.placement, &target.batch);
}

Result<Replacer::Ranges> Replacer::Rewrite(const GroupWrite& write, const Target& target) {
  LogRewriter rewriter(db_, write.group, &target.log);
  TRY(rewriter.Plan(write.replacements));
  Place(write, target);
  rewriter.Write(target.placement, &target.batch);
  Ranges changed = rewriter.Changed();
  if (changed.empty()) return changed;
  ++target.log.revision;
  NoteReplaced(write.group, rewriter.garbage(), target);
  garbage_[write.group] = rewriter.garbage();
  if (!rewriter.still_damaged().empty()) {
    remainders_.push_back({write.group, rewriter.still_damaged()});
  }
  return changed;
}

Replacer::Ranges Replacer::Move(const GroupWrite& write, const Target& target) {
  Place(write, target);
  RowEncoder encoder(db_, &target.batch, write.group, &target.log);
  Ranges changed;
  for (size_t i = 0; i < write.replacements.size(); ++i) {
    const raft::Entry& entry = write.replacements[i];
    if (!encoder.Holds(entry.position())) continue;
    ReachCrashPoint(kCrashInReplace);
    encoder.Replace(entry, target.placement.ExtentsOf(i));
    changed.push_back({entry.index, entry.index});
  }
  return changed;
}

void Replacer::NoteReplaced(GroupId group, const RewriteGarbage& garbage, const Target& target) {
  Replaced replaced{.group = group,
                    .indices = garbage.dead.indices,
                    .frame = target.segments.frames().position().frame};
  std::set<uint64_t> segments = garbage.segments;
  const auto open = open_.find(group);
  if (open != open_.end() && open->second.segments.size() < kMaxSegmentsInRow) {
    const Replaced& before = open->second;
    replaced.indices = Hull(replaced.indices, before.indices);
    replaced.frame = before.frame;
    segments.insert(before.segments.begin(), before.segments.end());
    if (replaced.indices.first != before.indices.first) DeleteReplaced(db_, before, &target.batch);
  }
  replaced.segments.assign(segments.begin(), segments.end());
  PutReplaced(db_, replaced, &target.batch);
  open_[group] = std::move(replaced);
}

std::vector<Replacer::Remainder> Replacer::OnSynced() {
  if (garbage_.empty()) return {};
  ReachCrashPoint(kCrashAfterRewrite);
  for (const auto& [group, garbage] : std::exchange(garbage_, {})) ledger_.Note(group, garbage);
  return std::exchange(remainders_, {});
}

Result<std::vector<Replaced>> Replacer::CloseReplaced() {
  open_.clear();
  return ListReplaced(db_);
}

}  // namespace jangada::storage
