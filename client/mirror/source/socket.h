// SourceSocket: a blocking connection to one broker, with or without TLS. Every wait ends after the
// options' time-out of silence, and soon after `is_stopped` holds. One thread at a time; the
// process ignores SIGPIPE.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string_view>

#include "client/mirror/source/options.h"

struct ssl_st;

namespace jangada::client::mirror {

using StopCheck = std::function<bool()>;

class SourceSocket {
 public:
  /// Both outlive the socket.
  SourceSocket(const SourceOptions& options, const StopCheck& is_stopped)
      : options_(options), is_stopped_(is_stopped) {}
  ~SourceSocket();
  SourceSocket(const SourceSocket&) = delete;
  SourceSocket& operator=(const SourceSocket&) = delete;

  /// The errors' sentences follow the broker's address. kUnavailable; kPermissionDenied: its
  /// certificate is not trusted.
  Status Connect(const HostPort& address);
  Status Write(std::string_view bytes);
  /// `grace_ms`: for so much longer the broker may be silent.
  Status Read(char* into, size_t size, int64_t grace_ms = 0);

 private:
  Status ConnectTcp(const HostPort& address);
  Status Handshake(const std::string& host);
  Status Await(int16_t events, int64_t grace_ms = 0) const;
  /// After a call of the socket or of OpenSSL that has moved no byte and returned `result`.
  Status AwaitRetry(int result, int16_t events, int64_t grace_ms = 0) const;

  const SourceOptions& options_;
  const StopCheck& is_stopped_;
  int fd_ = -1;
  ssl_st* tls_ = nullptr;
};

}  // namespace jangada::client::mirror
