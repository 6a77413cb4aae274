#include "server/kafka/net/tls_stream.h"

#include <openssl/err.h>
#include <openssl/ssl.h>

#include "base/check.h"
#include "server/net/tls_context.h"

namespace jangada::server::kafka {
namespace {

/// Alerts wait for the next reply. Only a client that keeps asking to renegotiate causes so many.
constexpr size_t kMaxPendingBytes = 1 << 10;

}  // namespace

const BIO_METHOD* TlsStream::Method() {
  static const BIO_METHOD* const method = [] {
    BIO_METHOD* made = BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "TlsStream");
    CHECK(made != nullptr);
    BIO_meth_set_read(made, &OnRead);
    BIO_meth_set_write(made, &OnWrite);
    BIO_meth_set_ctrl(
        made, [](BIO*, int command, long, void*) { return command == BIO_CTRL_FLUSH ? 1L : 0L; });
    return made;
  }();
  return method;
}

int TlsStream::OnRead(BIO* bio, char* to, int size) {
  auto& self = *static_cast<TlsStream*>(BIO_get_data(bio));
  BIO_clear_retry_flags(bio);
  if (self.input_.empty()) {
    self.starved_ = true;
    self.wanted_ = static_cast<size_t>(size);
    BIO_set_retry_read(bio);
    return -1;
  }
  const size_t taken = self.input_.copy(to, static_cast<size_t>(size));
  self.input_.remove_prefix(taken);
  self.consumed_ += taken;
  self.wanted_ = kHeaderBytes;
  return static_cast<int>(taken);
}

int TlsStream::OnWrite(BIO* bio, const char* from, int size) {
  static_cast<TlsStream*>(BIO_get_data(bio))->output_->append(from, static_cast<size_t>(size));
  return size;
}

TlsStream::TlsStream(SSL_CTX* context) : ssl_(SSL_new(context)) {
  BIO* bio = BIO_new(Method());
  CHECK(ssl_ != nullptr && bio != nullptr);
  BIO_set_data(bio, this);
  BIO_set_init(bio, 1);
  SSL_set_bio(ssl_, bio, bio);
  SSL_set_accept_state(ssl_);
}

TlsStream::~TlsStream() { SSL_free(ssl_); }

Result<bool> TlsStream::Handshake() {
  ERR_clear_error();
  starved_ = false;
  const bool complete = SSL_do_handshake(ssl_) == 1;
  consumed_ = 0;
  if (complete || starved_) return complete;
  return Error{ErrorCode::kPermissionDenied, TlsContext::HandshakeFailure(ssl_)};
}

Result<size_t> TlsStream::Read(std::span<char> plaintext) {
  CHECK_GT(plaintext.size(), kRecordBytes);
  size_t bytes = 0;
  // A call without input would leave OpenSSL's read buffer allocated.
  if (input_.empty() && SSL_pending(ssl_) == 0) return bytes;
  starved_ = false;
  const bool read = SSL_read_ex(ssl_, plaintext.data(), plaintext.size(), &bytes) == 1;
  if (read) overhead_ += std::exchange(consumed_, 0) - bytes;
  if ((read || starved_) && pending_.size() <= kMaxPendingBytes) return read ? bytes : 0;
  failed_ = ERR_peek_error() != 0;
  ERR_clear_error();
  return Error{ErrorCode::kUnavailable, failed_ ? "a TLS record was invalid" : "the peer ended it"};
}

bool TlsStream::Write(std::string_view plaintext, std::string* ciphertext) {
  if (failed_) return false;
  if (!pending_.empty()) ciphertext->append(TakeOutput());
  output_ = ciphertext;
  size_t bytes = 0;
  failed_ = SSL_write_ex(ssl_, plaintext.data(), plaintext.size(), &bytes) != 1;
  output_ = &pending_;
  if (failed_) ERR_clear_error();
  return !failed_;
}

std::string TlsStream::CloseNotify() {
  if (!failed_ && SSL_shutdown(ssl_) < 0) ERR_clear_error();
  return TakeOutput();
}

}  // namespace jangada::server::kafka
