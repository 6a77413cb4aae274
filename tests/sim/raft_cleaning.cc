// What compaction puts on the disks: RaftChecker's side for gaps and thinned batches. They stand
// for committed entries, so the checker goes on with those; which records they may lack is the
// business of CompactionWatch.
#include <algorithm>

#include "storage/record_batch/record_batch.h"
#include "storage/rocks/db/rows.h"
#include "tests/sim/raft_checker.h"

namespace jangada::sim {
namespace {

bool LacksRecords(const raft::Entry& entry) {
  if (entry.type != raft::EntryType::kRecords) return entry.type == raft::EntryType::kGap;
  return storage::ReadBatchHeader(entry.payload.view()).value().record_count < entry.record_count;
}

}  // namespace

bool RaftChecker::TakeCleaned(Watched& watched, GroupId group, raft::Index index,
                              std::string_view row) {
  if (PointsOf(group).clean_point == 0) return false;
  const raft::Entry entry = storage::DecodeEntry(group, index, row).value().entry;
  if (!LacksRecords(entry)) return false;
  Replica& replica = watched.replicas[group];
  const Ghost& ghost = GhostOf(group);
  const auto fail = [&](const char* checker, const std::string& what) {
    Fail(checker, watched.node->id(), group,
         "cleaned entries " + std::to_string(entry.first_index()) + " to " +
             Place(index, entry.term) + " " + what);
    return true;
  };
  if (index > ghost.log.size()) return fail("cleaned-entry", "are not committed");
  if (index > replica.checkpointed) {
    return fail("cleaned-entry",
                "lie beyond its checkpoint of entry " + std::to_string(replica.checkpointed));
  }
  if (entry.base_offset + entry.record_count != ghost.ends[index - 1]) {
    return fail("offsets", "end at another offset than they did");
  }
  if (entry.first_index() > replica.last() + 1 || index <= replica.base) {
    return fail("disk-order", "do not join a log that ends at " + std::to_string(replica.last()));
  }
  for (raft::Index at = std::max(entry.first_index(), replica.base + 1); at <= index; ++at) {
    const EntryId& committed = ghost.log[at - 1];
    const EntryId* const held = replica.At(at);
    if (committed.term != entry.term || committed.is_membership ||
        (held != nullptr && held->chain != committed.chain)) {
      return fail("log-matching", "cannot stand for entry " + Place(at, committed.term));
    }
  }
  replica.last_cleaned = std::max(replica.last_cleaned, index);
  if (index > replica.last()) AppendCleaned(watched, group, entry);
  reached_.Count(entry.type == raft::EntryType::kGap ? Rare::kGapWritten : Rare::kBatchThinned);
  if (on_cleaned_) on_cleaned_(watched.node->id(), group, entry);
  return true;
}

void RaftChecker::AppendCleaned(Watched& watched, GroupId group, const raft::Entry& entry) {
  const Replica& replica = watched.replicas[group];
  const Ghost& ghost = GhostOf(group);
  const raft::Index last = replica.last();
  if (last > replica.base && replica.entries.back().chain != ghost.log[last - 1].chain) {
    return Fail(
        "log-matching", watched.node->id(), group,
        "cleaned entries follow entry " + std::to_string(last) + ", which is not committed");
  }
  reached_.Count(Rare::kCleanedEntryReplicated);
  for (raft::Index at = last + 1; at <= entry.index; ++at) {
    OnAppended(watched, group, at, ghost.log[at - 1]);
  }
}

void RaftChecker::RescanEntry(Watched& watched, std::string_view key, std::string_view row) {
  const GroupId group = storage::GroupOfKey(key);
  const raft::Entry entry =
      storage::DecodeEntry(group, storage::IndexOfKey(key), row).value().entry;
  Replica& replica = watched.replicas[group];
  // What is left open of a damaged gap still counts as held, as any damaged entry does.
  const bool may_have_holes = watched.node->disk().rotten() > 0 && PointsOf(group).clean_point > 0;
  const std::vector<EntryId>& committed = GhostOf(group).log;
  while (may_have_holes && replica.last() < std::min(entry.first_index() - 1, committed.size())) {
    replica.entries.push_back(committed[replica.last()]);
  }
  if (entry.first_index() > replica.last() + 1) return;
  for (raft::Index at = replica.last() + 1; at <= entry.index; ++at) {
    replica.entries.push_back({entry.term, GhostOf(group).chains.at(Key(at, entry.term)),
                               entry.type == raft::EntryType::kMembership});
  }
}

raft::IndexRange RaftChecker::HeldCommitted(NodeId node, GroupId group) const {
  raft::IndexRange held = Held(node, group);
  held.last = std::min(held.last, committed(group));
  if (held.empty()) return held;
  const Replica& replica = nodes_.at(node).replicas.at(group);
  const std::vector<EntryId>& log = ghosts_.at(group).log;
  while (!held.empty() && replica.At(held.last)->chain != log[held.last - 1].chain) --held.last;
  return held;
}

bool RaftChecker::HasLostRows(NodeId node, GroupId group) const {
  const auto& replicas = nodes_.at(node).replicas;
  const auto replica = replicas.find(group);
  return replica != replicas.end() && replica->second.losses > 0;
}

}  // namespace jangada::sim
