#include "server/net/tls_record_layer.h"

#include <openssl/ssl.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "base/check.h"
#include "base/coding.h"

namespace jangada::server {
namespace {

// Content types.
constexpr char kAlert = 21;
constexpr char kHandshake = 22;
constexpr char kApplicationData = 23;
// Handshake messages: a type, three bytes of length, a body.
constexpr size_t kMessageHeadBytes = 4;
constexpr char kNewSessionTicket = 4;
constexpr char kKeyUpdate = 24;

constexpr size_t kOverheadBytes = TlsRecordLayer::kHeaderBytes + 1 + TrafficKey::kTagBytes;

/// Of the record that begins with `first`, or of its header while that is incomplete.
size_t RecordBytes(std::string_view first) {
  constexpr size_t kHeader = TlsRecordLayer::kHeaderBytes;
  return first.size() < kHeader ? kHeader : kHeader + LoadBig<uint16_t>(first.data() + 3);
}

std::string_view TakeUpTo(std::string_view& from, size_t bytes) {
  const std::string_view taken = from.substr(0, bytes);
  from.remove_prefix(taken.size());
  return taken;
}

}  // namespace

TlsRecordLayer::TlsRecordLayer(const TrafficSecrets& secrets, uint64_t records_per_key)
    : is_server_(secrets.is_server),
      records_per_key_(records_per_key),
      sending_(secrets.sending),
      receiving_(secrets.receiving) {}

// ---- sending ----

size_t TlsRecordLayer::MaxSealedBytes(size_t plaintext_bytes) {
  constexpr size_t kKeyUpdateBytes = kOverheadBytes + kMessageHeadBytes + 1;
  return kKeyUpdateBytes + plaintext_bytes +
         (plaintext_bytes / kMaxPlaintextBytes + 1) * kOverheadBytes;
}

size_t TlsRecordLayer::Seal(std::span<const std::string_view> pieces, char* out) {
  size_t written = 0;
  if (update_requested_.exchange(false) || sending_.records() >= records_per_key_) {
    constexpr char kUpdateNotRequested[] = {kKeyUpdate, 0, 0, 1, 0, kHandshake};
    const std::string_view update(kUpdateNotRequested, sizeof kUpdateNotRequested);
    written += SealRecord({&update, 1}, out);
    sending_.Update();
  }
  std::vector<std::string_view> record;
  record.reserve(pieces.size() + 1);
  size_t room = kMaxPlaintextBytes;
  const auto seal = [&] {
    record.emplace_back(&kApplicationData, 1);
    written += SealRecord(record, out + written);
    record.clear();
    room = kMaxPlaintextBytes;
  };
  for (std::string_view piece : pieces) {
    while (!piece.empty()) {
      room -= record.emplace_back(TakeUpTo(piece, room)).size();
      if (room == 0) seal();
    }
  }
  if (!record.empty()) seal();
  return written;
}

size_t TlsRecordLayer::SealRecord(std::span<const std::string_view> pieces, char* out) {
  size_t length = TrafficKey::kTagBytes;
  for (const std::string_view piece : pieces) length += piece.size();
  const char header[] = {kApplicationData, 3, 3, static_cast<char>(length >> 8),
                         static_cast<char>(length)};
  sending_.Seal({header, kHeaderBytes}, pieces, std::ranges::copy(header, out).out);
  return kHeaderBytes + length;
}

std::string TlsRecordLayer::SealAlert() {
  if (failed() && alert_received_) return {};
  constexpr char kWarning = 1;
  constexpr char kFatal = 2;
  const char alert[] = {failed() ? kFatal : kWarning, static_cast<char>(alert_), kAlert};
  const std::string_view content(alert, sizeof alert);
  std::string record(MaxSealedBytes(content.size()), '\0');
  record.resize(SealRecord({&content, 1}, record.data()));
  return record;
}

// ---- receiving ----

size_t TlsRecordLayer::missing() const { return RecordBytes(partial_) - partial_.size(); }

size_t TlsRecordLayer::NextRecord(std::string_view& input) {
  CHECK(record_.empty());
  if (ended_) return 0;
  std::string_view record;
  if (partial_.empty() && input.size() >= RecordBytes(input)) {
    record = TakeUpTo(input, RecordBytes(input));
    CheckHeader(record);
  } else {
    while (!ended_ && missing() > 0) {
      if (input.empty()) return 0;
      partial_.reserve(RecordBytes(partial_));
      partial_.append(TakeUpTo(input, missing()));
      if (partial_.size() == kHeaderBytes) CheckHeader(partial_);
    }
    record = partial_;
  }
  if (ended_) return 0;
  record_ = record;
  return record.size() - kHeaderBytes - TrafficKey::kTagBytes;
}

void TlsRecordLayer::CheckHeader(std::string_view header) {
  if (header[0] != kApplicationData) return End(Alert::kUnexpectedMessage);
  if (RecordBytes(header) < kOverheadBytes) return End(Alert::kBadRecordMac);
  if (RecordBytes(header) > kOverheadBytes + kMaxPlaintextBytes) End(Alert::kRecordOverflow);
}

size_t TlsRecordLayer::Open(char* out) {
  CHECK(!record_.empty());
  std::string_view sealed = std::exchange(record_, {});
  const std::string_view header = TakeUpTo(sealed, kHeaderBytes);
  const std::string_view padded(out, sealed.size() - TrafficKey::kTagBytes);
  if (!receiving_.Open(header, sealed, out)) End(Alert::kBadRecordMac);
  std::string().swap(partial_);  // an idle connection holds no buffer
  if (ended_) return 0;

  const std::string_view content = padded.substr(0, padded.find_last_not_of('\0'));
  const char type = content.size() < padded.size() ? padded[content.size()] : '\0';
  const bool between_messages = message_head_.empty();
  if (type == kHandshake && !content.empty()) {
    OnHandshake(content);
  } else if (type == kAlert && between_messages) {
    OnAlert(content);
  } else if (type != kApplicationData || !between_messages) {
    End(Alert::kUnexpectedMessage);
  } else if (!content.empty()) {
    records_without_data_ = 0;
    return content.size();
  }
  if (++records_without_data_ > kMaxRecordsWithoutData) End(Alert::kUnexpectedMessage);
  return 0;
}

void TlsRecordLayer::OnAlert(std::string_view content) {
  constexpr char kUserCanceled = 90;  // Java sends it before close_notify
  if (content.size() != 2) return End(Alert::kDecodeError);
  if (content[1] == kUserCanceled) return;
  alert_received_ = true;
  End(static_cast<Alert>(content[1]));
}

/// Messages may share a record, or span several. Tickets are skipped: no session is resumed.
void TlsRecordLayer::OnHandshake(std::string_view content) {
  while (!content.empty()) {
    if (message_head_.size() < kMessageHeadBytes) {
      message_head_.append(TakeUpTo(content, kMessageHeadBytes - message_head_.size()));
      if (message_head_.size() < kMessageHeadBytes) return;
      message_left_ = LoadBig<uint32_t>(message_head_.data()) & 0xffffff;
    }
    if (message_head_[0] == kNewSessionTicket && !is_server_) {
      message_left_ -= TakeUpTo(content, message_left_).size();
      if (message_left_ == 0) message_head_.clear();
      continue;
    }
    // A key changes only at the end of a record (RFC 8446, 5.1).
    if (message_head_[0] != kKeyUpdate || content.size() > 1) return End(Alert::kUnexpectedMessage);
    if (message_left_ != 1) return End(Alert::kDecodeError);
    if (content.empty()) return;
    if (content[0] != 0 && content[0] != 1) return End(Alert::kIllegalParameter);
    if (content[0] == 1) update_requested_ = true;
    message_head_.clear();
    return receiving_.Update();
  }
}

std::string TlsRecordLayer::DescribeEnd() const {
  if (!failed()) return "the peer ended it";
  return (alert_received_ ? "the peer sent a TLS alert: " : "a TLS record was invalid: ") +
         std::string(SSL_alert_desc_string_long(static_cast<unsigned char>(alert_)));
}

void TlsRecordLayer::End(Alert alert) {
  if (!std::exchange(ended_, true)) alert_ = alert;
}

}  // namespace jangada::server
