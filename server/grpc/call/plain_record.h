// PlainRecord: a stored record as the message v1::Record. Readers get that message's bytes without
// its being built, which would cost more than all else that a fetch does. Pure; any thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

#include "jangada/v1/common.pb.h"
#include "storage/record_batch/records.h"

namespace jangada::server::grpc_api {

class PlainRecord {
 public:
  /// REQUIRES: `stored` came from RecordWalker, and outlives this.
  PlainRecord(const storage::RecordView& stored, int64_t offset, int64_t timestamp_ms);

  bool has_key() const { return stored_.key.has_value(); }
  size_t message_bytes() const { return message_bytes_; }

  /// Appends the field with this number of another message, as Protobuf would write it.
  void AppendAsField(int field, std::string* wire) const;
  /// For those who keep the record, or change it. REQUIRES: `out` is empty.
  void CopyTo(v1::Record* out) const;

 private:
  template <class Sink>
  void Encode(Sink& sink) const;

  const storage::RecordView& stored_;
  const int64_t offset_;
  const int64_t timestamp_ms_;
  size_t message_bytes_ = 0;
};

/// Appends the tag and the length of a field whose bytes follow.
void AppendFieldHead(int field, size_t bytes, std::string* wire);

}  // namespace jangada::server::grpc_api
