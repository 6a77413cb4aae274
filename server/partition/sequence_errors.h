// The errors of Partition::Append for a batch that repeats sequence numbers and is no proven
// duplicate. Append uses these two codes for nothing else. Each API translates them, so clients
// never see them.
#pragma once

#include "base/result.h"

namespace jangada::server {

/// The sequence numbers belong to other records, or to a transaction that has ended. The batch is
/// not in the log.
inline constexpr ErrorCode kSequenceReused = ErrorCode::kAlreadyExists;

/// The records with these sequence numbers are gone, or beyond the search's range. The batch may
/// have been written before.
inline constexpr ErrorCode kSequenceUnverifiable = ErrorCode::kOffsetOutOfRange;

}  // namespace jangada::server
