#include "client/mirror/source/socket.h"

#include <arpa/inet.h>
#include <netdb.h>
#include <netinet/tcp.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <memory>
#include <string>
#include <system_error>

namespace jangada::client::mirror {
namespace {

constexpr int kLookAtStopEveryMs = 100;
constexpr size_t kMostBytesAtOnce = 1 << 30;

Error Unreachable(std::string why) { return {ErrorCode::kUnavailable, std::move(why)}; }

bool IsIpAddress(const std::string& host) {
  in6_addr parsed{};
  return inet_pton(AF_INET, host.c_str(), &parsed) == 1 ||
         inet_pton(AF_INET6, host.c_str(), &parsed) == 1;
}

}  // namespace

SourceSocket::~SourceSocket() {
  SSL_free(tls_);
  if (fd_ >= 0) close(fd_);
}

Status SourceSocket::Connect(const HostPort& address) {
  TRY(ConnectTcp(address));
  const int on = 1;
  setsockopt(fd_, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
  return options_.tls == nullptr ? Status() : Handshake(address.host);
}

Status SourceSocket::ConnectTcp(const HostPort& address) {
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  const int failure =
      getaddrinfo(address.host.c_str(), std::to_string(address.port).c_str(), &hints, &found);
  if (failure != 0) return Unreachable(std::string("has no address: ") + gai_strerror(failure));
  const std::unique_ptr<addrinfo, decltype(&freeaddrinfo)> owner(found, freeaddrinfo);
  Status last;
  for (const addrinfo* one = found; one != nullptr; one = one->ai_next) {
    if (fd_ >= 0) close(fd_);
    fd_ = socket(one->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    int error = fd_ >= 0 && connect(fd_, one->ai_addr, one->ai_addrlen) == 0 ? 0 : errno;
    if (error == EINPROGRESS) {
      last = Await(POLLOUT);
      if (!last.ok()) continue;
      socklen_t size = sizeof error;
      getsockopt(fd_, SOL_SOCKET, SO_ERROR, &error, &size);
    }
    if (error == 0) return {};
    last = Unreachable("cannot be reached: " + std::generic_category().message(error));
  }
  return last;
}

Status SourceSocket::Handshake(const std::string& host) {
  tls_ = SSL_new(options_.tls.get());
  if (tls_ == nullptr || SSL_set_fd(tls_, fd_) != 1) return Unreachable("got no TLS session");
  std::string name = host;
  if (!IsIpAddress(host))
    SSL_ctrl(tls_, SSL_CTRL_SET_TLSEXT_HOSTNAME, TLSEXT_NAMETYPE_host_name, name.data());
  if (options_.checks_host_name && SSL_set1_host(tls_, host.c_str()) != 1) {
    return Unreachable("has a name that no certificate can have");
  }
  for (;;) {
    ERR_clear_error();
    const int result = SSL_connect(tls_);
    if (result == 1) return {};
    const Status retry = AwaitRetry(result, POLLIN);
    if (retry.ok()) continue;
    if (const auto verdict = SSL_get_verify_result(tls_); verdict != X509_V_OK) {
      const bool has_other_name =
          verdict == X509_V_ERR_HOSTNAME_MISMATCH || verdict == X509_V_ERR_IP_ADDRESS_MISMATCH;
      return Error{ErrorCode::kPermissionDenied,
                   std::string("has a certificate that is not accepted (") +
                       X509_verify_cert_error_string(verdict) + "); " +
                       (has_other_name ? "reach it by a name that its certificate has"
                                       : "check ssl.truststore.location")};
    }
    return Unreachable(retry.error().message + " in the TLS handshake; check security.protocol");
  }
}

Status SourceSocket::Await(int16_t events, int64_t grace_ms) const {
  pollfd watched{.fd = fd_, .events = events, .revents = 0};
  for (int64_t left_ms = options_.timeout_ms + grace_ms; left_ms > 0;
       left_ms -= kLookAtStopEveryMs) {
    if (is_stopped_()) return Error{ErrorCode::kShuttingDown, "was left"};
    if (poll(&watched, 1, kLookAtStopEveryMs) > 0) return {};
  }
  return Unreachable("did not answer in time");
}

Status SourceSocket::AwaitRetry(int result, int16_t events, int64_t grace_ms) const {
  if (tls_ == nullptr) {
    if (result < 0 && (errno == EAGAIN || errno == EINTR)) return Await(events, grace_ms);
    return Unreachable("closed the connection");
  }
  const int error = SSL_get_error(tls_, result);
  if (error == SSL_ERROR_WANT_READ) return Await(POLLIN, grace_ms);
  if (error == SSL_ERROR_WANT_WRITE) return Await(POLLOUT, grace_ms);
  const char* const reason = ERR_reason_error_string(ERR_peek_error());
  return Unreachable(reason == nullptr ? "closed the connection"
                                       : std::string("closed the connection (") + reason + ")");
}

Status SourceSocket::Write(std::string_view bytes) {
  while (!bytes.empty()) {
    const size_t size = std::min(bytes.size(), kMostBytesAtOnce);
    ERR_clear_error();
    const int moved = tls_ != nullptr
                          ? SSL_write(tls_, bytes.data(), static_cast<int>(size))
                          : static_cast<int>(send(fd_, bytes.data(), size, MSG_NOSIGNAL));
    if (moved > 0) {
      bytes.remove_prefix(static_cast<size_t>(moved));
    } else {
      TRY(AwaitRetry(moved, POLLOUT));
    }
  }
  return {};
}

Status SourceSocket::Read(char* into, size_t size, int64_t grace_ms) {
  for (size_t got = 0; got < size;) {
    const size_t wanted = std::min(size - got, kMostBytesAtOnce);
    if (tls_ != nullptr) ERR_clear_error();
    const int moved = tls_ != nullptr ? SSL_read(tls_, into + got, static_cast<int>(wanted))
                                      : static_cast<int>(recv(fd_, into + got, wanted, 0));
    if (moved > 0) {
      got += static_cast<size_t>(moved);
    } else {
      TRY(AwaitRetry(moved, POLLIN, grace_ms));
    }
  }
  return {};
}

}  // namespace jangada::client::mirror
