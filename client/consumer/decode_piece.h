// Turns a fetched piece into records, on the thread that polls: every batch is checked, and so are
// the offsets.
#pragma once

#include <cstdint>
#include <vector>

#include "client/consumer/read_ahead.h"
#include "jangada/record.h"

namespace jangada::client {

/// What follows the first `max_records` goes back to `ahead`, and `piece` is cut before it. So it
/// is once the records are large, since batches may expand a thousandfold, and before a damaged
/// batch that follows good records. kDataCorrupt.
Result<std::vector<Record>> DecodePiece(ReadAhead::Piece* piece, size_t max_records,
                                        ReadAhead& ahead);

}  // namespace jangada::client
