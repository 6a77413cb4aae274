// Reads the payloads that lie in segments: neighbours in one call, into one buffer that the entries
// share. Blocks; any thread.
#pragma once

#include <span>

#include "storage/rocks/db/rows.h"
#include "storage/segments/segment_files.h"

namespace jangada::storage {

/// Fills in the payloads. The answer is how many of `rows`, from the first on, are sound; the next
/// one is damaged, or its space was reclaimed since its row was read.
Result<size_t> ReadPayloads(SegmentFiles& files, std::span<EntryRow> rows,
                            SegmentFiles::Source source = SegmentFiles::Source::kCache);

/// Asks the disk for the payloads, all at once, without waiting for them.
void PrefetchPayloads(SegmentFiles& files, std::span<const EntryRow> rows);
/// The same for a fast reader: see SegmentFiles::Preload.
void PreloadPayloads(SegmentFiles& files, std::span<const EntryRow> rows);

}  // namespace jangada::storage
