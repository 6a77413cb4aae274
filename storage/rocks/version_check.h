// VersionCheck: whether this program may open the store that it finds. One that something newer
// wrote is no damage: it is refused before anything is written, so that the newer program finds it
// as it left it. Blocks; on the thread that opens the store.
#pragma once

#include "base/result.h"
#include "storage/rocks/db/manifest_check.h"
#include "storage/rocks/db/options.h"

namespace jangada::storage {

/// What the mark of synced writes says of the store.
struct StoreMark {
  uint64_t sequence = 0;         // it was synced up to here
  bool manifest_reaches = true;  // ManifestReaches
};

/// Reads what a store is understood by, not its entries, and changes nothing. kUnsupportedVersion:
/// something newer wrote it; kFailedPrecondition: it belongs to another disk; kIoError: the disk
/// does not answer. Damage is no error here: the start heals it. Where a newer RocksDB wrote the
/// store, what looks like damage may be what only that one can read, so it counts as newer.
Status CheckKnown(const RocksOptions& options, const StoreMark& mark);

}  // namespace jangada::storage
