// TlsRecordLayer: the records of a TLS 1.3 connection after OpenSSL's handshake (RFC 8446, 5), the
// part that kernel TLS takes over too. The cipher reads and writes the caller's buffers; SSL_read
// and SSL_write copy each byte twice, which costs as much again. One thread may send while another
// receives.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "server/net/tls_traffic_key.h"

namespace jangada::server {

class TlsRecordLayer {
 public:
  static constexpr size_t kHeaderBytes = 5;
  static constexpr size_t kMaxPlaintextBytes = 16 << 10;
  /// Below the limit of AES-GCM (RFC 8446, 5.5), which a busy connection between nodes reaches.
  static constexpr uint64_t kRecordsPerKey = 1 << 24;
  /// In a row. They cost processor time that no bound on requests counts.
  static constexpr int kMaxRecordsWithoutData = 32;

  explicit TlsRecordLayer(const TrafficSecrets& secrets, uint64_t records_per_key = kRecordsPerKey);

  // ---- sending ----
  static size_t MaxSealedBytes(size_t plaintext_bytes);
  /// Writes the pieces as records to `out`, which has room for MaxSealedBytes; returns their size.
  size_t Seal(std::span<const std::string_view> pieces, char* out);
  /// The last record: close_notify, or why receiving failed; none after a fatal alert. Not while
  /// another thread receives.
  std::string SealAlert();

  // ---- receiving ----
  /// Takes the next record off `input`, whose bytes must stay in place until Open. Returns the room
  /// that Open needs, at most kMaxPlaintextBytes + 1. 0: ended(), or all input is consumed.
  size_t NextRecord(std::string_view& input);
  /// Decrypts that record and returns its bytes of application data; 0 if it has none or is
  /// invalid.
  /// `out` may be exactly where the record's body lies.
  size_t Open(char* out);
  /// What the record under way, or as yet its header, lacks.
  size_t missing() const;

  /// Nothing more is received: the other side has closed, or failed().
  bool ended() const { return ended_; }
  bool failed() const { return alert_ != Alert::kCloseNotify; }
  /// For the log. REQUIRES: ended().
  std::string DescribeEnd() const;

 private:
  enum class Alert : char {
    kCloseNotify = 0,
    kUnexpectedMessage = 10,
    kBadRecordMac = 20,
    kRecordOverflow = 22,
    kIllegalParameter = 47,
    kDecodeError = 50,
  };

  /// The last of `pieces` is the content type.
  size_t SealRecord(std::span<const std::string_view> pieces, char* out);
  void CheckHeader(std::string_view header);
  void OnAlert(std::string_view content);
  void OnHandshake(std::string_view content);
  void End(Alert alert);

  const bool is_server_;
  const uint64_t records_per_key_;
  std::atomic<bool> update_requested_ = false;

  // Owned by the sender.
  TrafficKey sending_;

  // Owned by the receiver.
  TrafficKey receiving_;
  std::string partial_;       // a record that comes in parts
  std::string_view record_;   // between NextRecord and Open
  std::string message_head_;  // of the handshake message under way
  size_t message_left_ = 0;   // of its body
  int records_without_data_ = 0;
  bool ended_ = false;
  Alert alert_ = Alert::kCloseNotify;
  bool alert_received_ = false;
};

}  // namespace jangada::server
