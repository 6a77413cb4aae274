#include "server/net/listener_probe.h"

#include <netdb.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <chrono>
#include <memory>
#include <system_error>

#include "base/coding.h"
#include "base/result.h"
#include "base/x509.h"
#include "server/net/tls_context.h"

namespace jangada::server {
namespace {

using Clock = std::chrono::steady_clock;

constexpr size_t kMaxAnswerBytes = 16 << 10;
constexpr char kNoAnswer[] = "it takes the connection and does not answer";

Error Fault(std::string what) { return {ErrorCode::kUnavailable, std::move(what)}; }

/// One connection, with TLS or without, that is given up at a deadline.
class Link {
 public:
  explicit Link(int64_t patience_us)
      : end_(Clock::now() + std::chrono::microseconds(patience_us)) {}
  Link(const Link&) = delete;
  Link& operator=(const Link&) = delete;
  ~Link() {
    tls_.reset();
    if (fd_ >= 0) close(fd_);
    ERR_clear_error();
  }

  Status Connect(const ProbeTarget& target) {
    const addrinfo hints{.ai_socktype = SOCK_STREAM};
    addrinfo* found = nullptr;
    if (getaddrinfo(target.host.c_str(), std::to_string(target.port).c_str(), &hints, &found) !=
        0) {
      return Fault("the name cannot be resolved");
    }
    const std::unique_ptr<addrinfo, void (*)(addrinfo*)> addresses(found, freeaddrinfo);
    int error = 0;
    for (const addrinfo* address = found; address != nullptr; address = address->ai_next) {
      error = ConnectTo(*address);
      if (error == 0) return {};
    }
    if (error == ECONNREFUSED) return Fault("nothing listens there");
    return Fault(error == ETIMEDOUT ? "no connection comes about, as behind a firewall"
                                    : std::generic_category().message(error));
  }

  /// It trusts whoever answers: the caller judges the certificate, and sends no secret.
  Status ShakeHands(const ProbeTarget& target, const TlsContext* own) {
    const std::unique_ptr<SSL_CTX, void (*)(SSL_CTX*)> context(SSL_CTX_new(TLS_client_method()),
                                                               SSL_CTX_free);
    tls_.reset(context ? SSL_new(context.get()) : nullptr);
    if (tls_ == nullptr) return Fault("OpenSSL cannot begin a handshake");
    if (own != nullptr) {
      const std::shared_ptr<SSL_CTX> server = own->ServerContext(ClientCertificates::kNone);
      STACK_OF(X509)* chain = nullptr;
      SSL_CTX_get0_chain_certs(server.get(), static_cast<void*>(&chain));
      SSL_use_cert_and_key(tls_.get(), SSL_CTX_get0_certificate(server.get()),
                           SSL_CTX_get0_privatekey(server.get()), chain, /*override=*/1);
    }
    if (target.kind >= ProbeTarget::Kind::kCertificate) {
      constexpr std::array<unsigned char, 3> kHttp2 = {2, 'h', '2'};
      SSL_set_alpn_protos(tls_.get(), kHttp2.data(), kHttp2.size());
    }
    SSL_set_tlsext_host_name(tls_.get(), target.host.c_str());
    SSL_set_fd(tls_.get(), fd_);
    if (Repeat([this] { return SSL_connect(tls_.get()); }) > 0) return {};
    const char* reason = ERR_reason_error_string(ERR_peek_error());
    if (reason == nullptr) return Fault(is_late() ? kNoAnswer : "it closes the connection");
    return Fault(std::string("the TLS handshake fails: ") + reason);
  }

  /// The leaf first; empty: the other side has shown none.
  x509::Certificates Certificates() const {
    x509::Certificates chain;
    const STACK_OF(X509)* shown = tls_ ? SSL_get_peer_cert_chain(tls_.get()) : nullptr;
    for (int i = 0; i < sk_X509_num(shown); ++i) {
      X509_up_ref(sk_X509_value(shown, i));
      chain.emplace_back(sk_X509_value(shown, i), X509_free);
    }
    return chain;
  }

  /// A new socket has room for a short question. A failure shows in the next read.
  void Send(const std::string& bytes) {
    if (tls_ == nullptr) {
      send(fd_, bytes.data(), bytes.size(), MSG_NOSIGNAL);
    } else {
      Repeat([&] { return SSL_write(tls_.get(), bytes.data(), static_cast<int>(bytes.size())); });
    }
  }

  /// Empty: it has ended, or the time is up.
  std::string Receive() {
    std::string bytes(kMaxAnswerBytes, '\0');
    ssize_t got = 0;
    if (tls_ != nullptr) {
      got = Repeat([&] { return SSL_read(tls_.get(), bytes.data(), kMaxAnswerBytes); });
    } else if (Await(POLLIN)) {
      got = recv(fd_, bytes.data(), bytes.size(), 0);
    }
    return bytes.substr(0, got > 0 ? static_cast<size_t>(got) : 0);
  }

  bool is_late() const { return Clock::now() >= end_; }

 private:
  /// The errno, or 0.
  int ConnectTo(const addrinfo& address) {
    if (fd_ >= 0) close(fd_);
    fd_ = socket(address.ai_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (fd_ < 0) return errno;
    if (connect(fd_, address.ai_addr, address.ai_addrlen) != 0 && errno != EINPROGRESS)
      return errno;
    if (!Await(POLLOUT)) return ETIMEDOUT;
    int error = 0;
    socklen_t size = sizeof error;
    return getsockopt(fd_, SOL_SOCKET, SO_ERROR, &error, &size) == 0 ? error : errno;
  }

  bool Await(short events) const {
    const auto left = std::chrono::ceil<std::chrono::milliseconds>(end_ - Clock::now()).count();
    pollfd awaited{fd_, events, 0};
    return left > 0 && poll(&awaited, 1, static_cast<int>(left)) > 0;
  }

  template <class Step>
  int Repeat(Step step) {
    while (true) {
      const int result = step();
      const int error = SSL_get_error(tls_.get(), result);
      if (error != SSL_ERROR_WANT_READ && error != SSL_ERROR_WANT_WRITE) return result;
      if (!Await(error == SSL_ERROR_WANT_READ ? POLLIN : POLLOUT)) return -1;
    }
  }

  const Clock::time_point end_;
  int fd_ = -1;
  std::unique_ptr<SSL, void (*)(SSL*)> tls_{nullptr, SSL_free};
};

/// ApiVersions v3, which needs no login.
std::string KafkaQuestion() {
  constexpr std::string_view kName = kProbeSoftware;
  std::string request;
  AppendBig(&request, int16_t{18});
  AppendBig(&request, int16_t{3});
  AppendBig(&request, int32_t{0});   // the correlation id
  AppendBig(&request, int16_t{-1});  // no client id
  AppendUnsignedVarint(&request, 0);
  for (const std::string_view text : {kName, std::string_view("1")}) {
    AppendUnsignedVarint(&request, text.size() + 1);
    request += text;
  }
  AppendUnsignedVarint(&request, 0);
  std::string frame;
  AppendBig(&frame, static_cast<int32_t>(request.size()));
  return frame + request;
}

Status CheckCertificate(const x509::Certificates& chain, const std::string& host) {
  if (chain.empty()) return Fault("it shows no certificate");
  X509* const leaf = chain.front().get();
  TRY(x509::CheckDates(leaf));
  if (X509_check_ip_asc(leaf, host.c_str(), 0) == 1 ||
      X509_check_host(leaf, host.data(), host.size(), 0, nullptr) == 1) {
    return {};
  }
  return Fault("its certificate is not made out to " + host);
}

Status CheckIdentity(Link& link, const ProbeTarget& target) {
  const bool is_kafka = target.kind == ProbeTarget::Kind::kKafka;
  link.Send(is_kafka ? KafkaQuestion()
                     : "HEAD /readyz HTTP/1.1\r\nHost: " + target.host + "\r\n\r\n");
  std::string answer;
  const auto is_whole = [&] {
    if (!is_kafka) return answer.ends_with("\r\n\r\n");
    return answer.size() > 4 && answer.size() - 4 >= LoadBig<uint32_t>(answer.data());
  };
  while (!is_whole() && answer.size() < kMaxAnswerBytes) {
    const std::string more = link.Receive();
    if (more.empty()) break;
    answer += more;
  }
  if (answer.find(target.identity) != std::string::npos) return {};
  if (answer.empty()) return Fault(link.is_late() ? kNoAnswer : "it closes the connection");
  const std::string_view mark = "jangada-node/";
  const size_t other = answer.find(mark);
  if (other == std::string::npos) return Fault("another program answers there");
  const std::string node = answer.substr(other, answer.find('/', other + mark.size()) + 1 - other);
  return Fault(target.identity.starts_with(node)
                   ? "another listener of that node, or another cluster, answers there"
                   : "another node answers there");
}

Status CheckAgreement(Link& link, const ProbeTarget& target, const TlsContext* own) {
  const Status shaken = link.ShakeHands(target, own);
  const x509::Certificates chain = link.Certificates();
  if (!target.tls || own == nullptr) {
    return chain.empty() ? Status() : Fault("it requires TLS, and the others do not use it");
  }
  if (chain.empty()) {
    const bool is_plain = !shaken.ok() && shaken.error().message.ends_with("wrong version number");
    return is_plain ? Fault("it has no TLS, which the others require") : Status();
  }
  const Result<PeerCertificate> peer = own->Verify(chain, x509::Role::kServer);
  if (!peer.ok()) return Fault("its TLS certificate is refused: " + peer.error().message);
  if (!peer->is_node) {
    return Fault("its TLS certificate '" + peer->subject + "' is not in tls.node_subjects");
  }
  // A gRPC server speaks first, once it has accepted the client's certificate.
  const bool is_refused = (!shaken.ok() || link.Receive().empty()) && !link.is_late();
  return is_refused ? Fault("it refuses the others' TLS certificates") : Status();
}

Status Probe(const ProbeTarget& target, const TlsContext* own, int64_t patience_us) {
  Link link(patience_us);
  Status connected = link.Connect(target);
  if (target.kind == ProbeTarget::Kind::kTlsAgreement) {
    return connected.ok() ? CheckAgreement(link, target, own) : Status();
  }
  if (!connected.ok()) return connected;
  if (target.tls) {
    TRY(link.ShakeHands(target, own));
    TRY(CheckCertificate(link.Certificates(), target.host));
  }
  return target.kind == ProbeTarget::Kind::kCertificate ? Status() : CheckIdentity(link, target);
}

}  // namespace

std::string ProbeListener(const ProbeTarget& target, const TlsContext* own, int64_t patience_us) {
  const Status outcome = Probe(target, own, patience_us);
  return outcome.ok() ? "" : outcome.error().message;
}

FetchedPage FetchPage(const ProbeTarget& target, const std::string& path, const TlsContext* own,
                      int64_t patience_us) {
  constexpr std::string_view kEndOfHead = "\r\n\r\n";
  Link link(patience_us);
  Status reached = link.Connect(target);
  if (reached.ok() && target.tls) reached = link.ShakeHands(target, own);
  if (!reached.ok()) return {.text = reached.error().message};
  link.Send("GET " + path + " HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n");
  std::string answer;
  while (answer.size() < kMaxAnswerBytes) {
    const std::string more = link.Receive();
    if (more.empty()) break;
    answer += more;
  }
  const size_t head = answer.find(kEndOfHead);
  if (!answer.starts_with("HTTP/1.1 ") || head == std::string::npos) {
    return {.text = link.is_late() ? kNoAnswer : "it does not answer with HTTP"};
  }
  return {.ok = answer.starts_with("HTTP/1.1 200"),
          .text = answer.substr(head + kEndOfHead.size())};
}

}  // namespace jangada::server
