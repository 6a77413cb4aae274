#include "server/grpc/call/plain_record.h"

#include <google/protobuf/io/coded_stream.h>

#include <algorithm>
#include <optional>
#include <string_view>
#include <utility>

#include "base/check.h"
#include "base/utf8.h"
#include "storage/record_batch/header_view.h"

namespace jangada::server::grpc_api {
namespace {

using google::protobuf::io::CodedOutputStream;

// Each message is described once, and walked twice: to count its bytes, and to write them.

struct ByteCounter {
  void Number(uint64_t number) { bytes += CodedOutputStream::VarintSize64(number); }
  void Text(std::string_view text) { bytes += text.size(); }

  size_t bytes = 0;
};

struct ByteWriter {
  void Number(uint64_t number) { at = CodedOutputStream::WriteVarint64ToArray(number, at); }
  void Text(std::string_view text) {
    at = std::copy_n(reinterpret_cast<const uint8_t*>(text.data()), text.size(), at);
  }

  uint8_t* at;
};

void EncodeNumberField(auto& sink, int field, int64_t number) {
  sink.Number(static_cast<uint64_t>(field) << 3);
  sink.Number(static_cast<uint64_t>(number));
}

void EncodeFieldHead(auto& sink, int field, size_t bytes) {
  constexpr uint64_t kLengthDelimited = 2;
  sink.Number(static_cast<uint64_t>(field) << 3 | kLengthDelimited);
  sink.Number(bytes);
}

void EncodeBytesField(auto& sink, int field, const std::optional<std::string_view>& bytes) {
  if (!bytes) return;
  EncodeFieldHead(sink, field, bytes->size());
  sink.Text(*bytes);
}

size_t CountBytes(const auto& encode) {
  ByteCounter counter;
  encode(counter);
  return counter.bytes;
}

/// Appends what `encode` writes. REQUIRES: that is `bytes` long.
void AppendEncoded(size_t bytes, const auto& encode, std::string* wire) {
  const size_t begin = wire->size();
  wire->resize_and_overwrite(begin + bytes, [&](char* data, size_t /*room*/) {
    uint8_t* const into = reinterpret_cast<uint8_t*>(data) + begin;
    ByteWriter writer{into};
    encode(writer);
    CHECK(writer.at == into + bytes);
    return begin + bytes;
  });
}

void EncodeHeader(auto& sink, std::string_view name, const std::optional<std::string_view>& value) {
  const bool is_text = IsUtf8(name);
  const std::string repaired = is_text ? std::string() : ToUtf8(name);
  const auto encode = [&](auto& into) {
    if (!name.empty()) {
      EncodeBytesField(into, v1::RecordHeader::kKeyFieldNumber,
                       is_text ? name : std::string_view(repaired));
    }
    EncodeBytesField(into, v1::RecordHeader::kValueFieldNumber, value);
    if (!is_text) EncodeBytesField(into, v1::RecordHeader::kRawKeyFieldNumber, name);
  };
  EncodeFieldHead(sink, v1::Record::kHeadersFieldNumber, CountBytes(encode));
  encode(sink);
}

}  // namespace

template <class Sink>
void PlainRecord::Encode(Sink& sink) const {
  EncodeBytesField(sink, v1::Record::kKeyFieldNumber, stored_.key);
  EncodeBytesField(sink, v1::Record::kValueFieldNumber, stored_.value);
  ByteReader headers(stored_.headers);
  for (int32_t i = 0; i < stored_.header_count; ++i) {
    const storage::HeaderView header = storage::TakeHeader(headers);
    EncodeHeader(sink, header.key, header.value);
  }
  EncodeNumberField(sink, v1::Record::kTimestampMsFieldNumber, timestamp_ms_);
  if (offset_ != 0) EncodeNumberField(sink, v1::Record::kOffsetFieldNumber, offset_);
}

PlainRecord::PlainRecord(const storage::RecordView& stored, int64_t offset, int64_t timestamp_ms)
    : stored_(stored),
      offset_(offset),
      timestamp_ms_(timestamp_ms),
      message_bytes_(CountBytes([this](auto& sink) { Encode(sink); })) {}

void PlainRecord::AppendAsField(int field, std::string* wire) const {
  const auto encode_head = [&](auto& sink) { EncodeFieldHead(sink, field, message_bytes_); };
  const auto encode = [&](auto& sink) {
    encode_head(sink);
    Encode(sink);
  };
  AppendEncoded(CountBytes(encode_head) + message_bytes_, encode, wire);
}

void PlainRecord::CopyTo(v1::Record* out) const {
  if (stored_.key) out->set_key(stored_.key->data(), stored_.key->size());
  if (stored_.value) out->set_value(stored_.value->data(), stored_.value->size());
  for (auto& header : storage::DecodeHeaders(stored_)) {
    auto* to = out->add_headers();
    to->set_key(ToUtf8(header.key));
    if (to->key() != header.key) to->set_raw_key(std::move(header.key));
    if (header.value) to->set_value(std::move(*header.value));
  }
  out->set_timestamp_ms(timestamp_ms_);
  out->set_offset(offset_);
}

void AppendFieldHead(int field, size_t bytes, std::string* wire) {
  const auto encode = [&](auto& sink) { EncodeFieldHead(sink, field, bytes); };
  AppendEncoded(CountBytes(encode), encode, wire);
}

}  // namespace jangada::server::grpc_api
