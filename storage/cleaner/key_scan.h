// The first half of a pass: the keys of committed records go into Survivors.
#pragma once

#include <cstdint>
#include <span>

#include "base/result.h"
#include "raft/types.h"
#include "storage/cleaner/key_hasher.h"
#include "storage/cleaner/survivors.h"
#include "storage/log_store.h"

namespace jangada::storage {

/// Whether a transaction has written records there, which it may have aborted.
bool HasTransactionalRecords(std::span<const raft::Entry> entries);

/// Adds the records below `clean_point`. `aborted`: at least the transactions that reach into the
/// entries. Their records are left out, so they supersede nothing and do not survive.
Status ScanKeys(std::span<const raft::Entry> entries, std::span<const AbortedTransaction> aborted,
                int64_t clean_point, KeyHasher* hasher, Survivors* survivors);

}  // namespace jangada::storage
