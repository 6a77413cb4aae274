// What the store does when it opens: reads the rows of every group back, checks them, and makes
// durable what it found damaged before anything else is written. Blocks; on the thread that opens
// the store.
#pragma once

#include <map>
#include <set>
#include <utility>
#include <vector>

#include "storage/disk/disk_space.h"
#include "storage/log_store.h"
#include "storage/rocks/db/rocks_db.h"
#include "storage/rocks/db/synced_mark.h"
#include "storage/rocks/entries/entry_checker.h"
#include "storage/rocks/entries/group_log.h"

namespace jangada::storage {

struct LoadedLogs {
  GroupLogs groups;
  std::map<GroupId, std::vector<Suspect>> suspects;
  /// Logs whose last rows are damaged, so that their end is not known: the first entry to give up.
  std::vector<std::pair<GroupId, raft::Index>> damaged_tails;
  std::set<GroupId> only_copies;  // groups that have no other member
  std::vector<GroupId> erased;    // on this disk, once
  GroupId erased_below;           // so are those below it that are not among `groups`
  bool lost_groups = false;
  LogPosition position;  // where the segment log goes on
};

/// Whether the `meta` rows of all groups can be understood. kUnsupportedVersion: something newer
/// wrote one; else as LoadLogs.
Status CheckRows(const RocksDb& db);

/// Replays the log, reads the logs of all groups, and makes durable what of them is damaged or
/// gone. The entries after the last sparse row are checked (64 KiB a group); all are if the store
/// is suspect. kDataCorrupt: rows are damaged by which the others would be understood.
/// kFailedPrecondition: segment files are missing that may hold an only copy. Last, a new store and
/// one of an older format get kNewestStoreFormat, in one atomic write; entries stay where they are.
Result<LoadedLogs> LoadAndSettle(const RocksOpened& opened, SyncedMark* mark, DiskSpace& space);

/// The logs of a store with a segment log, as a start would find them. No row on the disk changes.
/// Of a log whose end is hidden by damage, the last entry is the first damaged one.
Result<LoadedLogs> ReplayAndLoad(const RocksDb& db, uint64_t synced, DiskSpace& space);

/// The state that a replica starts from: the rows of the group, and its log as the writer knows it.
Result<GroupState> LoadState(const RocksDb& db, GroupId group, const GroupLog& log);

}  // namespace jangada::storage
