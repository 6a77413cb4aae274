// OpenHandshakes: the TLS handshakes that may be under way at a gRPC port. gRPC does not tell the
// verifier of a certificate which connection showed it, but it is one of these. Their number is
// bounded by the rate at which the port begins handshakes. Any thread.
#pragma once

#include <chrono>
#include <map>
#include <mutex>
#include <string>
#include <vector>

#include "server/net/sockets.h"

namespace jangada::server {

class OpenHandshakes {
 public:
  using Clock = std::chrono::steady_clock;
  /// A certificate may be judged so long after its connection has ended.
  static constexpr std::chrono::seconds kLinger{1};

  /// gRPC gives the handshake up after `patience`.
  void Begin(const FarEnd& end, Clock::duration patience, Clock::time_point now = Clock::now());
  void OnClosed(const FarEnd& end, Clock::time_point now = Clock::now());
  void OnAdmitted(const FarEnd& end);

  /// Each once; that of the newest handshake first.
  std::vector<std::string> Addresses(Clock::time_point now = Clock::now()) const;

 private:
  struct Span {
    Clock::time_point began;
    Clock::time_point until;
  };

  mutable std::mutex mutex_;
  std::map<FarEnd, Span> spans_;
};

}  // namespace jangada::server
