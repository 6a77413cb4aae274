// An iterator that has a damaged table mended where it meets one, and then goes on.
#pragma once

#include <rocksdb/iterator.h>

#include <functional>
#include <memory>

#include "storage/rocks/db/database_parity.h"

namespace jangada::storage {

/// `open` makes RocksDB's iterator; again after a repair, because that one keeps its error. So the
/// rows behind a mended block may be newer than those before it. `parity` outlives the iterator.
std::unique_ptr<rocksdb::Iterator> NewMendingIterator(
    std::function<std::unique_ptr<rocksdb::Iterator>()> open, DatabaseParity& parity);

}  // namespace jangada::storage
