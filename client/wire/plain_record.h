// A record of common.proto as the library's value. Pure.
#pragma once

#include <utility>

#include "jangada/record.h"
#include "jangada/v1/common.pb.h"

namespace jangada::client {

/// It takes the bytes out of `from`.
inline Record PlainRecordFrom(v1::Record& from) {
  Record record{.offset = from.offset(),
                .timestamp_ms = from.has_timestamp_ms() ? from.timestamp_ms() : -1};
  if (from.has_key()) record.key = std::move(*from.mutable_key());
  if (from.has_value()) record.value = std::move(*from.mutable_value());
  for (v1::RecordHeader& header : *from.mutable_headers()) {
    RecordHeader& copy = record.headers.emplace_back();
    copy.key = header.raw_key().empty() ? header.key() : header.raw_key();
    if (header.has_value()) copy.value = std::move(*header.mutable_value());
  }
  return record;
}

}  // namespace jangada::client
