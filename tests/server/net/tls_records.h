// TLS records as strings, for the record layer's test and its fuzzer. Buffers have exactly the size
// that the layer asks for, so that a sanitizer sees a byte too many.
#pragma once

#include <string>
#include <vector>

#include "base/check.h"
#include "base/coding.h"
#include "server/net/tls_record_layer.h"

namespace jangada::server {

inline TrafficSecrets TestSecrets(bool is_server = true) {
  return {.sending = {"aes-128-gcm", "sha256", {1}, 32},
          .receiving = {"aes-128-gcm", "sha256", {2}, 32},
          .is_server = is_server};
}

/// An authentic record. `inner` is its content, content type and padding, valid or not.
inline std::string RawRecord(TrafficKey& key, std::string_view inner) {
  std::string header = "\x17\3\3";
  std::string sealed(inner.size() + TrafficKey::kTagBytes, '\0');
  AppendBig(&header, static_cast<uint16_t>(sealed.size()));
  key.Seal(header, {&inner, 1}, sealed.data());
  return header + sealed;
}

inline std::string SealInPieces(TlsRecordLayer& records, std::string_view text,
                                size_t cut = 1 << 20) {
  std::vector<std::string_view> pieces;
  for (size_t at = 0; at < text.size(); at += cut) pieces.push_back(text.substr(at, cut));
  std::vector<char> out(TlsRecordLayer::MaxSealedBytes(text.size()));
  const size_t size = records.Seal(pieces, out.data());
  CHECK_LE(size, out.size());
  return {out.data(), size};
}

inline std::string OpenInPieces(TlsRecordLayer& records, std::string_view bytes,
                                size_t cut = 1 << 20) {
  std::string text;
  for (size_t at = 0; at < bytes.size(); at += cut) {
    std::string_view input = bytes.substr(at, cut);
    while (const size_t room = records.NextRecord(input)) {
      CHECK_LE(room, TlsRecordLayer::kMaxPlaintextBytes + 1);
      std::vector<char> out(room);
      text.append(out.data(), records.Open(out.data()));
    }
    CHECK(records.ended() || (input.empty() && records.missing() > 0));
  }
  return text;
}

}  // namespace jangada::server
