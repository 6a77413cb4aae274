// Batches that take the place of a stored one, with the same offsets. Plain functions; any thread.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/bytes.h"
#include "base/result.h"

namespace jangada::storage {

/// The batch with the length and the CRC of what it holds now. REQUIRES: it has a whole header.
Bytes Sealed(std::string batch);

/// The same, without its producer and its transaction.
Bytes WithoutProducer(std::string batch);

/// The batch with no key, value and headers at its first `count` offsets, which no reader is given
/// any more. All else stays, but that snappy becomes gzip. nullopt: they have none already.
Result<std::optional<Bytes>> BlankFirstRecords(std::string_view batch, int32_t count);

/// A batch without records that covers `offsets`, as Kafka's cleaner leaves them: readers go on
/// behind it. REQUIRES: offsets > 0.
Bytes EmptyBatch(int32_t offsets);

}  // namespace jangada::storage
