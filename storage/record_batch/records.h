// The records inside a batch, walked in place: nothing is copied, nothing declared is believed
// beyond the bytes that are there. Any thread.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/coding.h"
#include "base/result.h"
#include "storage/record_batch/record_batch.h"

namespace jangada::storage {

/// One record of a batch; the views end with the batch's (or its decompressed) bytes.
struct RecordView {
  int32_t offset_delta = 0;
  int64_t timestamp_delta_ms = 0;
  std::optional<std::string_view> key;
  std::optional<std::string_view> value;
  int32_t header_count = 0;
  std::string_view headers;  // still encoded, already checked
};

class RecordWalker {
 public:
  /// `records` are the uncompressed bytes after the batch's header.
  RecordWalker(std::string_view records, const BatchHeader& header);

  /// The next record; null after the last. The next call overwrites it: to return a copy would cost
  /// more than to parse it. kCorruptRecord at the first thing that is not so: also when bytes are
  /// left after the declared count, or offset deltas do not ascend within the header's range. They
  /// have holes only where that range is larger than the count.
  Result<const RecordView*> Next();
  /// The records after the last one that Next gave, still encoded.
  std::string_view rest() const { return ByteReader(in_).Take(in_.remaining()); }

 private:
  ByteReader in_;
  RecordView view_;
  int32_t left_;
  int64_t next_delta_ = 0;
  int32_t last_delta_;
  bool believable_;
};

/// The uncompressed records of a stored batch, in `buffer` if they were compressed. The batch was
/// accepted under a limit that may have been raised for it, so today's does not apply.
Result<std::string_view> UnpackStored(std::string_view batch, const BatchHeader& header,
                                      std::string* buffer);

/// Unsigned, because a hostile delta may overflow and wrapping is as good an answer as any.
inline int64_t StampOf(const BatchHeader& header, const RecordView& record) {
  return static_cast<int64_t>(static_cast<uint64_t>(header.base_timestamp_ms) +
                              static_cast<uint64_t>(record.timestamp_delta_ms));
}

/// ValidateBatch with `decompress`, which also shows `visit` each record that has headers, and its
/// timestamp. So a further check need not expand the batch again.
using HeaderVisitor = std::function<void(const RecordView& record, int64_t timestamp_ms)>;
Result<BatchHeader> ValidateAndVisitHeaders(std::string_view batch, const BatchLimits& limits,
                                            StampCheck* stamps, const HeaderVisitor& visit);

/// REQUIRES: `view` came from RecordWalker.
std::vector<Header> DecodeHeaders(const RecordView& view);

}  // namespace jangada::storage
