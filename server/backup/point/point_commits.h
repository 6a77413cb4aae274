// Applies the rules of commit_ledger.h to a restore point, so that it holds each transaction whole
// or not at all. Pure.
#pragma once

#include "server/backup/commits/commit_ledger.h"
#include "server/backup/point/restore_point.h"

namespace jangada::server::backup {

/// `ledger`: the commits of the point's blocks. Partitions get the transactions that they must
/// abort, and the offsets of those are undone.
void DropIncompleteCommits(const CommitLedger& ledger, RestorePoint* point);

}  // namespace jangada::server::backup
