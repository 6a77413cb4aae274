// Applies the rules of commit_ledger.h to a restore point, so that it holds each transaction whole
// or not at all. Pure.
#pragma once

#include "server/backup/commits/commit_ledger.h"
#include "server/backup/point/restore_point.h"

namespace jangada::server::backup {

/// Adds the commits that the point's tail of this date has. One whose date is from a fast clock
/// gets the earliest date at which it may have been acknowledged.
void AddCommitsOfTail(CommitsMessage commits, int64_t tail_ms, const RestorePoint& point,
                      CommitLedger* ledger);

/// `ledger`: the commits of the point's blocks. Partitions get the transactions that they must
/// abort, and the offsets of those are undone.
void DropIncompleteCommits(const CommitLedger& ledger, RestorePoint* point);

}  // namespace jangada::server::backup
