#include "client/rpc/port_probe.h"

#include <netdb.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <chrono>
#include <memory>
#include <string_view>
#include <utility>

#include "base/host_port.h"
#include "base/x509.h"
#include "base/x509_system_trust.h"

namespace jangada::client {
namespace {

using namespace std::string_view_literals;
using Clock = std::chrono::steady_clock;

/// HTTP/2's preface and an empty SETTINGS frame (RFC 9113, 3.4).
constexpr auto kPreface = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\4\0\0\0\0\0"sv;

/// A non-blocking connection whose waits share one timeout.
class Socket {
 public:
  Socket(const HostPort& to, int64_t timeout_ms) {
    const addrinfo hints{.ai_socktype = SOCK_STREAM};
    addrinfo* found = nullptr;
    if (getaddrinfo(to.host.c_str(), std::to_string(to.port).c_str(), &hints, &found) != 0) return;
    for (const addrinfo* one = found; one != nullptr && fd_ < 0; one = one->ai_next) {
      deadline_ = Clock::now() + std::chrono::milliseconds(timeout_ms);
      fd_ = socket(one->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
      if (fd_ >= 0 && !Connect(*one)) close(std::exchange(fd_, -1));
    }
    freeaddrinfo(found);
  }
  Socket(const Socket&) = delete;
  ~Socket() {
    if (connected()) close(fd_);
  }

  bool connected() const { return fd_ >= 0; }
  int fd() const { return fd_; }

  /// False: the time is over.
  bool Await(int16_t events) const {
    const auto left_ms = (deadline_ - Clock::now()) / std::chrono::milliseconds(1);
    pollfd polled{.fd = fd_, .events = events, .revents = 0};
    return poll(&polled, 1, left_ms > 0 ? static_cast<int>(left_ms) : 0) == 1 && left_ms > 0;
  }

 private:
  bool Connect(const addrinfo& to) const {
    if (connect(fd_, to.ai_addr, to.ai_addrlen) == 0) return true;
    int error = 0;
    socklen_t size = sizeof error;
    return errno == EINPROGRESS && Await(POLLOUT) &&
           getsockopt(fd_, SOL_SOCKET, SO_ERROR, &error, &size) == 0 && error == 0;
  }

  int fd_ = -1;
  Clock::time_point deadline_;
};

enum class ProbeOutcome { kUnknown, kAccepted, kRejected };

ProbeOutcome TryPlaintext(const HostPort& to, int64_t timeout_ms) {
  const Socket socket(to, timeout_ms);
  if (!socket.connected()) return ProbeOutcome::kUnknown;
  if (send(socket.fd(), kPreface.data(), kPreface.size(), 0) < 0) return ProbeOutcome::kRejected;
  if (!socket.Await(POLLIN)) return ProbeOutcome::kUnknown;
  constexpr char kSettings = 4;
  std::array<char, 4> frame{};  // its length and its type
  const ssize_t received = recv(socket.fd(), frame.data(), frame.size(), 0);
  if (received > 0 && received < std::ssize(frame)) return ProbeOutcome::kUnknown;
  return frame[3] == kSettings ? ProbeOutcome::kAccepted : ProbeOutcome::kRejected;
}

struct Handshake {
  ProbeOutcome outcome = ProbeOutcome::kUnknown;
  bool saw_certificate = false;
  bool certificate_requested = false;
  int verify_error = X509_V_OK;
  std::string subject;  // of the certificate that failed verification
  std::string failure;
};

int Verify(X509_STORE_CTX* verification, void* argument) {
  Handshake& handshake = *static_cast<Handshake*>(argument);
  handshake.saw_certificate = true;
  if (X509_verify_cert(verification) == 1) return 1;
  handshake.verify_error = X509_STORE_CTX_get_error(verification);
  handshake.subject = x509::Subject(X509_STORE_CTX_get0_cert(verification));
  handshake.failure = x509::DescribeFailure(verification);
  return 0;
}

int NoteRequest(SSL*, void* argument) {
  static_cast<Handshake*>(argument)->certificate_requested = true;
  return 1;
}

void Configure(SSL_CTX* context, const TlsSettings& tls) {
  constexpr std::array<unsigned char, 3> kHttp2 = {2, 'h', '2'};
  SSL_CTX_set_alpn_protos(context, kHttp2.data(), kHttp2.size());
  SSL_CTX_set_verify(context, SSL_VERIFY_PEER, nullptr);
  if (!tls.authorities.empty()) {
    for (const auto& authority : *x509::ParseCertificates(tls.authorities, "")) {
      X509_STORE_add_cert(SSL_CTX_get_cert_store(context), authority.get());
    }
  } else if (tls.enabled) {
    x509::TrustSystemAuthorities(SSL_CTX_get_cert_store(context));
  }
  if (tls.certificate.empty()) return;
  const x509::Certificates chain = *x509::ParseCertificates(tls.certificate, "");
  SSL_CTX_use_certificate(context, chain.front().get());
  for (size_t i = 1; i < chain.size(); ++i) SSL_CTX_add1_chain_cert(context, chain[i].get());
  SSL_CTX_use_PrivateKey(context, x509::ParsePrivateKey(tls.key, "")->get());
}

/// Repeats a call of OpenSSL while it waits for the socket.
template <class Step>
ProbeOutcome Complete(const Socket& socket, SSL* ssl, const Step& step) {
  while (true) {
    ERR_clear_error();
    const int error = SSL_get_error(ssl, step());
    if (error == SSL_ERROR_NONE) return ProbeOutcome::kAccepted;
    if (error != SSL_ERROR_WANT_READ && error != SSL_ERROR_WANT_WRITE)
      return ProbeOutcome::kRejected;
    if (!socket.Await(error == SSL_ERROR_WANT_READ ? POLLIN : POLLOUT))
      return ProbeOutcome::kUnknown;
  }
}

Handshake TryTls(const HostPort& to, const std::string& name, const TlsSettings& tls,
                 int64_t timeout_ms) {
  Handshake handshake;
  const std::shared_ptr<SSL_CTX> context(SSL_CTX_new(TLS_client_method()), SSL_CTX_free);
  if (context == nullptr) return handshake;
  Configure(context.get(), tls);
  SSL_CTX_set_cert_verify_callback(context.get(), Verify, &handshake);
  SSL_CTX_set_cert_cb(context.get(), NoteRequest, &handshake);
  const Socket socket(to, timeout_ms);
  const std::shared_ptr<SSL> owner(SSL_new(context.get()), SSL_free);
  SSL* const ssl = owner.get();
  if (ssl == nullptr || !socket.connected()) return handshake;
  SSL_set_fd(ssl, socket.fd());
  SSL_set1_host(ssl, name.c_str());
  SSL_set_tlsext_host_name(ssl, name.c_str());  // a proxy may route by it
  SSL_set_connect_state(ssl);
  handshake.outcome =
      Complete(socket, ssl, [ssl] { return SSL_write(ssl, kPreface.data(), kPreface.size()); });
  if (handshake.outcome != ProbeOutcome::kAccepted) return handshake;
  // In TLS 1.3 a client learns only now that its certificate was refused.
  char byte = 0;
  handshake.outcome = Complete(socket, ssl, [ssl, &byte] { return SSL_read(ssl, &byte, 1); });
  return handshake;
}

std::string WhyNotTrusted(const Handshake& handshake, const std::string& node,
                          const std::string& name) {
  const std::string certificate = "the certificate '" + handshake.subject + "' of " + node;
  switch (handshake.verify_error) {
    case X509_V_ERR_HOSTNAME_MISMATCH:
    case X509_V_ERR_IP_ADDRESS_MISMATCH:
      return certificate + " is not valid for '" + name +
             "'; use a name that it lists, as the address or with --tls-server-name";
    case X509_V_ERR_CERT_SIGNATURE_FAILURE:
    case X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT:
    case X509_V_ERR_SELF_SIGNED_CERT_IN_CHAIN:
    case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT:
    case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY:
      return certificate +
             " is from an unknown authority; give the cluster's root certificate (--tls-ca)";
    default: return node + " is not trusted: " + handshake.failure;
  }
}

}  // namespace

bool TakesConnections(const std::string& address, int64_t timeout_ms) {
  const Result<HostPort> to = ParseHostPort(address);
  return to.ok() && Socket(*to, timeout_ms).connected();
}

std::string DiagnoseHandshake(const std::string& address, const TlsSettings& tls,
                              int64_t timeout_ms) {
  const Result<HostPort> to = ParseHostPort(address);
  if (!to.ok()) return {};
  const std::string node = "node " + address;
  const std::string& name = tls.server_name.empty() ? to->host : tls.server_name;
  if (!tls.enabled) {
    if (TryPlaintext(*to, timeout_ms) != ProbeOutcome::kRejected) return {};
    if (!TryTls(*to, name, tls, timeout_ms).saw_certificate) return {};
    return node +
           " requires TLS; give the cluster's authority (--tls-ca), or a directory with it " +
           "and a client certificate (--tls-dir)";
  }
  const Handshake handshake = TryTls(*to, name, tls, timeout_ms);
  if (handshake.verify_error != X509_V_OK) return WhyNotTrusted(handshake, node, name);
  if (handshake.outcome != ProbeOutcome::kRejected) return {};
  if (!handshake.saw_certificate) {
    if (TryPlaintext(*to, timeout_ms) != ProbeOutcome::kAccepted) return {};
    return node + " does not speak TLS; set tls.dir there, or connect in plaintext (--tls off)";
  }
  if (!handshake.certificate_requested) return {};
  const std::string closed = node + " closed the connection after the TLS handshake; ";
  return closed + "check that this is its gRPC port, and give a client certificate from " +
         (tls.certificate.empty() ? "its authority (--tls-cert)" : "an authority that it trusts");
}

}  // namespace jangada::client
