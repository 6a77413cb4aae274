// TlsStream: the server's side of one TLS connection, from bytes to bytes. It has no socket, so a
// handshake can run on a worker while the connection's thread closes it, and many records share one
// system call. The buffers are the caller's: an idle connection holds none. One thread at a time.
#pragma once

#include <openssl/bio.h>

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "base/result.h"

namespace jangada::server::kafka {

class TlsStream {
 public:
  /// The most plaintext of one record.
  static constexpr size_t kRecordBytes = 16 << 10;

  explicit TlsStream(SSL_CTX* context);
  ~TlsStream();
  TlsStream(const TlsStream&) = delete;
  TlsStream& operator=(const TlsStream&) = delete;

  const SSL* ssl() const { return ssl_; }

  /// Bytes from the client. They must stay in place until Handshake has answered false, or Read 0.
  void Feed(std::string_view ciphertext) { input_ = ciphertext; }
  /// Of those, what is not consumed yet.
  size_t unread() const { return input_.size(); }
  /// True: it is complete. False: it needs more bytes. Computes for up to milliseconds.
  Result<bool> Handshake();
  /// What a handshake has to send, also a failed one.
  std::string TakeOutput() { return std::exchange(pending_, {}); }

  /// Decrypts one record. 0: it needs more bytes. An error ends the stream.
  /// REQUIRES: plaintext.size() > kRecordBytes.
  Result<size_t> Read(std::span<char> plaintext);
  /// How many more bytes cannot reach beyond the current record. REQUIRES: Read has answered 0.
  size_t wanted() const { return wanted_; }
  /// It has consumed a part of a record, and waits for the rest.
  bool in_record() const { return consumed_ > 0; }
  /// By how much the records that were read since the last call exceeded their plaintext.
  uint64_t TakeOverhead() { return std::exchange(overhead_, 0); }

  /// Appends records to `ciphertext`. False: the stream has ended.
  [[nodiscard]] bool Write(std::string_view plaintext, std::string* ciphertext);
  /// The alert that ends the stream in order.
  std::string CloseNotify();

 private:
  static constexpr size_t kHeaderBytes = 5;  // of a record

  static const BIO_METHOD* Method();
  static int OnRead(BIO* bio, char* to, int size);
  static int OnWrite(BIO* bio, const char* from, int size);

  SSL* const ssl_;
  std::string_view input_;
  bool starved_ = false;  // the last call of OpenSSL ran out of input
  bool failed_ = false;
  size_t wanted_ = kHeaderBytes;
  uint64_t consumed_ = 0;  // since the last plaintext
  uint64_t overhead_ = 0;
  std::string pending_;  // what OpenSSL wrote outside of Write
  std::string* output_ = &pending_;
};

}  // namespace jangada::server::kafka
