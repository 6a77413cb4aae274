// Turns a fetched piece into records, on the thread that polls: every batch is checked, and so are
// the offsets.
#pragma once

#include <cstdint>
#include <vector>

#include "client/consumer/read_ahead.h"
#include "jangada/record.h"

namespace jangada::client {

/// kDataCorrupt: the node answered `instead` in place of `offset`.
Error MissingRecord(const TopicPartition& where, int64_t offset, int64_t instead);

/// Batches may expand a thousandfold. Once the records are large, the other batches go back to
/// `ahead`, and `piece` is cut before them. So it is before a damaged batch that follows good
/// records. kDataCorrupt.
Result<std::vector<Record>> DecodePiece(ReadAhead::Piece* piece, ReadAhead& ahead);

}  // namespace jangada::client
