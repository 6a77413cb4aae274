// Imported batches: what a mirror stores of its source's. They may have holes that no compaction of
// this log has made. So they carry a mark in the leader epoch, which lies outside the CRC and is
// replaced when a batch is served. Never changes silently: docs/internals/storage-format.md. Plain
// functions; any thread.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "base/bytes.h"
#include "base/result.h"

namespace jangada::storage {

/// Producers send 0 or -1 there, and no cluster has a negative epoch.
inline constexpr int32_t kImportedEpoch = -0x4a4d'4952;

struct ImportedBatch {
  int64_t base_offset = 0;
  int32_t offsets = 0;  // up to its last record
  Bytes bytes = {};
};

/// Checks the CRC and every record of a batch that another cluster has served. The result has no
/// producer and no transaction, ends at its last record, and keeps the bytes of its records.
/// nullopt: it has no record. kCorruptRecord, kInvalidArgument, kUnsupportedVersion.
Result<std::optional<ImportedBatch>> ImportBatch(std::string_view batch);

/// An EmptyBatch with the mark, for offsets at which the source has no committed record.
Bytes ImportedHole(int32_t offsets);

bool IsImported(std::string_view batch);
/// No reader is given such a batch: some clients ask for it again and again.
bool IsImportedHole(std::string_view batch);

}  // namespace jangada::storage
