#include "server/net/tls_context.h"

#include <openssl/err.h>
#include <openssl/ssl.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <ctime>
#include <mutex>
#include <utility>

#include "base/cut_text.h"
#include "base/log.h"
#include "base/log_rate_limiter.h"
#include "base/subject_spelling.h"
#include "base/thread_executor.h"

namespace jangada::server {
namespace {

/// The cheapest first. All have forward secrecy and authenticated encryption.
constexpr char kTls13Ciphers[] =
    "TLS_AES_128_GCM_SHA256:TLS_AES_256_GCM_SHA384:TLS_CHACHA20_POLY1305_SHA256";
constexpr char kTls12Ciphers[] = "ECDHE+AESGCM+AES128:ECDHE+AESGCM:ECDHE+CHACHA20";

constexpr int64_t kRefreshUs = 500'000;
constexpr int64_t kHourUs = 3'600'000'000;
constexpr int kWarningDays = 30;
constexpr int kErrorDays = 7;
constexpr int kMaxClientChainBytes = 32 << 10;
constexpr size_t kMaxKnownIntermediates = 32;
constexpr size_t kMaxReasonBytes = 600;
constexpr uint64_t kMaxRefusalLinesPerMinute = 30;

Error Invalid(std::string sentence) { return {ErrorCode::kInvalidArgument, std::move(sentence)}; }

/// The first error of this thread's queue, which is emptied.
std::string TakeOpenSslError(const char* otherwise) {
  const char* reason = ERR_reason_error_string(ERR_peek_error());
  ERR_clear_error();
  return reason == nullptr ? otherwise : reason;
}

/// The slot in which a connection keeps why the client's certificate was refused.
int RefusalSlot() {
  static const int slot = SSL_get_ex_new_index(
      0, nullptr, nullptr, nullptr,
      [](void*, void* text, CRYPTO_EX_DATA*, int, long, void*) { OPENSSL_free(text); });
  return slot;
}

int VerifyClient(X509_STORE_CTX* verification, void*) {
  if (X509_verify_cert(verification) == 1) return 1;
  auto* connection = static_cast<SSL*>(
      X509_STORE_CTX_get_ex_data(verification, SSL_get_ex_data_X509_STORE_CTX_idx()));
  SSL_set_ex_data(connection, RefusalSlot(),
                  OPENSSL_strdup(x509::DescribeFailure(verification).c_str()));
  return 0;
}

struct FileContents {
  std::string certificate;
  std::string key;
  std::string authorities;
  friend bool operator==(const FileContents&, const FileContents&) = default;
};

Result<FileContents> ReadFiles(const TlsContext::Options& options) {
  FileContents files;
  TRY_ASSIGN(files.certificate, x509::ReadFile(options.certificate_file));
  TRY_ASSIGN(files.key, x509::ReadFile(options.key_file));
  TRY_ASSIGN(files.authorities, x509::ReadFile(options.ca_file));
  return files;
}

/// One version of the files, checked. Immutable once it is in use.
struct Credentials {
  FileContents files;
  x509::Certificates chain;
  x509::PrivateKey key;
  x509::Certificates authorities;
  std::optional<x509::TrustStore> trust;
  x509::Certificate first_to_expire;
  std::array<std::shared_ptr<SSL_CTX>, 3> servers;  // by ClientCertificates

  std::string IdentityPem() const { return x509::ToPem(chain) + x509::ToPem(key); }
  double DaysLeft() const {
    return static_cast<double>(x509::NotAfter(first_to_expire.get()) - std::time(nullptr)) /
           x509::kDaySeconds;
  }
};

Result<std::shared_ptr<SSL_CTX>> MakeServer(const Credentials& credentials,
                                            ClientCertificates ask) {
  std::shared_ptr<SSL_CTX> made(SSL_CTX_new(TLS_server_method()), SSL_CTX_free);
  SSL_CTX* const server = made.get();
  bool ok = server != nullptr && SSL_CTX_set_min_proto_version(server, TLS1_2_VERSION) == 1 &&
            SSL_CTX_set_ciphersuites(server, kTls13Ciphers) == 1 &&
            SSL_CTX_set_cipher_list(server, kTls12Ciphers) == 1 &&
            SSL_CTX_use_certificate(server, credentials.chain.front().get()) == 1 &&
            SSL_CTX_use_PrivateKey(server, credentials.key.get()) == 1;
  for (size_t i = 1; ok && i < credentials.chain.size(); ++i) {
    ok = SSL_CTX_add1_chain_cert(server, credentials.chain[i].get()) == 1;
  }
  if (!ok) return Invalid("OpenSSL cannot use it: " + TakeOpenSslError("it gives no reason"));
  // A resumed session would skip the check of a client's certificate, which may have expired.
  SSL_CTX_set_session_cache_mode(server, SSL_SESS_CACHE_OFF);
  SSL_CTX_set_num_tickets(server, 0);
  // Messages carry their lengths, so an end without close_notify cuts nothing off unnoticed.
  SSL_CTX_set_options(server, SSL_OP_NO_TICKET | SSL_OP_NO_RENEGOTIATION |
                                  SSL_OP_CIPHER_SERVER_PREFERENCE | SSL_OP_IGNORE_UNEXPECTED_EOF);
  SSL_CTX_set_mode(server, SSL_MODE_RELEASE_BUFFERS | SSL_MODE_NO_AUTO_CHAIN);
  if (ask == ClientCertificates::kNone) return made;
  const int insist = ask == ClientCertificates::kRequired ? SSL_VERIFY_FAIL_IF_NO_PEER_CERT : 0;
  SSL_CTX_set_verify(server, SSL_VERIFY_PEER | insist, nullptr);
  SSL_CTX_set1_cert_store(server, credentials.trust->get());
  SSL_CTX_set_cert_verify_callback(server, VerifyClient, nullptr);
  SSL_CTX_set_max_cert_list(server, kMaxClientChainBytes);
  // By these names Java and browsers choose among their certificates.
  for (const auto& authority : credentials.authorities)
    SSL_CTX_add_client_CA(server, authority.get());
  return made;
}

bool IsNode(const TlsContext::Options& options, const X509* certificate) {
  const std::string subject = x509::Subject(certificate);
  const std::string former = x509::FormerSubject(certificate);
  return std::ranges::any_of(options.node_subjects, [&](const std::string& pattern) {
    return MatchesSubject(pattern, subject) || MatchesSubject(pattern, former);
  });
}

Error NotANode(const TlsContext::Options& options, const std::string& subject) {
  if (subject.empty()) {
    return Invalid(
        "the certificate has an empty subject, and nodes know each other by theirs; have it issued "
        "with a common name, and add that subject to tls.node_subjects on all nodes");
  }
  std::string sentence = "the certificate '" + subject +
                         "' is not a node's; use a node's, or add its subject to tls.node_subjects "
                         "on all nodes";
  if (std::ranges::any_of(options.node_subjects, [](const std::string& pattern) {
        return MisspelledSubject(pattern).has_value();
      })) {
    sentence += ", spelled as here and not as keytool or openssl print it";
  }
  return Invalid(std::move(sentence));
}

/// Judges the certificate as the other nodes will, and fills in the rest of `credentials`.
Status Complete(const TlsContext::Options& options, Credentials& credentials) {
  const X509* own = credentials.chain.front().get();
  const std::string subject = x509::Subject(own);
  if (!x509::IsKeyOf(own, credentials.key)) {
    return Invalid("the certificate '" + subject + "' does not belong to the key in " +
                   options.key_file + "; copy both again");
  }
  TRY(x509::CheckDates(own));
  credentials.trust.emplace(credentials.authorities);
  x509::Certificates path = credentials.chain;
  if (!options.node_subjects.empty()) {
    if (!IsNode(options, own)) return NotANode(options, subject);
    for (const x509::Role role : {x509::Role::kServer, x509::Role::kClient}) {
      Result<x509::Certificates> verified = credentials.trust->Verify(credentials.chain, role);
      if (!verified.ok()) {
        return Invalid(verified.error().message + " (the authorities are in " + options.ca_file +
                       ")");
      }
      path = *std::move(verified);
    }
  }
  credentials.first_to_expire = *std::ranges::min_element(
      path, {}, [](const x509::Certificate& one) { return x509::NotAfter(one.get()); });
  for (size_t i = 0; i < credentials.servers.size(); ++i) {
    TRY_ASSIGN(credentials.servers[i], MakeServer(credentials, static_cast<ClientCertificates>(i)));
  }
  return {};
}

}  // namespace

bool MatchesSubject(std::string_view pattern, std::string_view subject) {
  const size_t star = pattern.find('*');
  if (star == std::string_view::npos) return pattern == subject;
  if (!subject.starts_with(pattern.substr(0, star))) return false;
  // An escaped character is skipped with its backslash: "\," must not pass for a separator.
  for (size_t end = star; end <= subject.size(); end += subject[end] == '\\' ? 2 : 1) {
    if (MatchesSubject(pattern.substr(star + 1), subject.substr(end))) return true;
    if (end == subject.size() || subject[end] == ',' || subject[end] == '+') break;
  }
  return false;
}

struct TlsContext::Impl {
  explicit Impl(Options its_options) : options(std::move(its_options)) {}

  std::shared_ptr<const Credentials> current() const {
    const std::lock_guard lock(mutex);
    return in_use;
  }

  Status Use(const FileContents& files) {
    const auto next = std::make_shared<Credentials>();
    next->files = files;
    TRY_ASSIGN(next->chain, x509::ParseCertificates(files.certificate, options.certificate_file));
    TRY_ASSIGN(next->key, x509::ParsePrivateKey(files.key, options.key_file));
    next->chain = x509::InOrder(std::move(next->chain), next->key);
    TRY_ASSIGN(next->authorities, x509::ParseCertificates(files.authorities, options.ca_file));
    if (const Status complete = Complete(options, *next); !complete.ok()) {
      return Invalid(options.certificate_file + ": " + complete.error().message);
    }
    {
      const std::lock_guard lock(watcher_mutex);
      if (watcher) TRY(watcher(next->IdentityPem()));
      const std::lock_guard swapping(mutex);
      in_use = next;
    }
    const X509* own = next->chain.front().get();
    log::Info("loaded tls certificate subject=\"{}\" expires=\"{}\" authorities={}",
              x509::Subject(own), x509::FormatTime(x509::NotAfter(own)), next->authorities.size());
    return {};
  }

  void Reload() {
    const Result<FileContents> files = ReadFiles(options);
    // Two reads in a row must agree: a list of authorities that is being written may look complete.
    const FileContents seen = files.ok() ? *files : FileContents();
    if (std::exchange(last_seen, seen) != seen) return;
    if (seen == current()->files) {
      files_refused = false;
      return;
    }
    const Status used = files.ok() ? Use(seen) : Status(files.error());
    files_refused = !used.ok();
    if (used.ok()) {
      ++reloads;
    } else if (hourly.Note(used.error().message, thread.NowUs()) > 0) {
      log::Error("tls files refused; the old certificate stays in use reason=\"{}\"",
                 used.error().message);
    }
  }

  const std::string& FileOfFirstToExpire(const Credentials& credentials) const {
    const bool is_authority =
        credentials.first_to_expire != credentials.chain.front() &&
        std::ranges::any_of(credentials.authorities, [&](const x509::Certificate& one) {
          return X509_cmp(one.get(), credentials.first_to_expire.get()) == 0;
        });
    return is_authority ? options.ca_file : options.certificate_file;
  }

  void WarnOfExpiry() {
    const std::shared_ptr<const Credentials> credentials = current();
    const double days = credentials->DaysLeft();
    if (days > kWarningDays) return;
    const X509* first = credentials->first_to_expire.get();
    const std::string sentence = "the certificate '" + x509::Subject(first) +
                                 (days > 0 ? "' expires on " : "' expired on ") +
                                 x509::FormatTime(x509::NotAfter(first)) +
                                 "; renew it file=" + FileOfFirstToExpire(*credentials);
    if (days > kErrorDays) {
      if (daily.Note(sentence, thread.NowUs()) > 0) log::Warn("{}", sentence);
    } else if (hourly.Note(sentence, thread.NowUs()) > 0) {
      log::Error("{}", sentence);
    }
  }

  void Watch() {
    Reload();
    WarnOfExpiry();
    thread.After(kRefreshUs, [this] { Watch(); });
  }

  const Options options;

  std::mutex watcher_mutex;  // taken before `mutex`
  IdentityWatcher watcher;
  std::mutex refusal_mutex;
  RefusalWatcher refusal_watcher;

  mutable std::mutex mutex;
  std::shared_ptr<const Credentials> in_use;
  /// Of chains that were verified. gRPC resumes sessions, and these carry the leaf alone.
  x509::Certificates known_intermediates;
  std::map<std::string, uint64_t> failed_handshakes;
  std::map<std::string, uint64_t> plaintext_connections;

  std::atomic<uint64_t> reloads = 0;
  std::atomic<bool> files_refused = false;
  LogRateLimiter daily{24 * kHourUs};
  LogRateLimiter hourly{kHourUs};
  LogRateLimiter refusals;
  LogRateLimiter all_refusals{LogRateLimiter::kMinuteUs, kMaxRefusalLinesPerMinute};

  FileContents last_seen;  // owned by the thread
  ThreadExecutor thread{"tls-files"};
};

TlsContext::TlsContext(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}

TlsContext::~TlsContext() { impl_->thread.Stop(); }

Result<std::unique_ptr<TlsContext>> TlsContext::Open(Options options) {
  TRY_ASSIGN(const FileContents files, ReadFiles(options));
  std::unique_ptr<TlsContext> context(new TlsContext(std::make_unique<Impl>(std::move(options))));
  Impl* const impl = context->impl_.get();
  TRY(impl->Use(files));
  impl->thread.Post([impl] { impl->Watch(); });
  return context;
}

std::shared_ptr<SSL_CTX> TlsContext::ServerContext(ClientCertificates client_certificates) const {
  return impl_->current()->servers[static_cast<size_t>(client_certificates)];
}

std::optional<PeerCertificate> TlsContext::CertificateOf(const SSL* connection) const {
  const X509* shown = SSL_get0_peer_certificate(connection);
  if (shown == nullptr || SSL_get_verify_result(connection) != X509_V_OK) return std::nullopt;
  return Identify(shown);
}

PeerCertificate TlsContext::Identify(const X509* verified) const {
  return {.subject = x509::Subject(verified),
          .is_node = IsNode(impl_->options, verified),
          .former_subject = x509::FormerSubject(verified)};
}

std::string TlsContext::HandshakeFailure(const SSL* connection) {
  const std::string reason = TakeOpenSslError("the client closed the connection");
  const auto* refusal = static_cast<const char*>(SSL_get_ex_data(connection, RefusalSlot()));
  if (refusal != nullptr) return refusal;
  const Status own = x509::CheckDates(SSL_CTX_get0_certificate(SSL_get_SSL_CTX(connection)));
  return own.ok() ? reason : own.error().message;
}

void TlsContext::LogRefusal(std::string_view port, std::string_view from,
                            const std::string& reason) const {
  {
    const std::lock_guard lock(impl_->mutex);
    ++impl_->failed_handshakes[std::string(port)];
  }
  const std::string shown = CutText(reason, kMaxReasonBytes);
  {
    const std::lock_guard lock(impl_->refusal_mutex);
    if (impl_->refusal_watcher) impl_->refusal_watcher(port, from, shown);
  }
  const int64_t now_us = impl_->thread.NowUs();
  const uint64_t times = impl_->refusals.Note(std::string(port) + shown, now_us);
  // Clients choose their subjects, so there is no end of different reasons.
  if (times == 0 || impl_->all_refusals.Note(std::string(port), now_us) == 0) return;
  log::Warn("tls handshake failed port={}{}{} times={} reason=\"{}\"", port,
            from.empty() ? "" : " from=", from, times, shown);
}

void TlsContext::WatchRefusals(RefusalWatcher watcher) {
  const std::lock_guard lock(impl_->refusal_mutex);
  impl_->refusal_watcher = std::move(watcher);
}

Result<PeerCertificate> TlsContext::Verify(x509::Certificates chain, x509::Role role) const {
  x509::Certificates& known = impl_->known_intermediates;
  if (chain.size() == 1) {
    const std::lock_guard lock(impl_->mutex);
    chain.insert(chain.end(), known.rbegin(), known.rend());
  }
  TRY_ASSIGN(const x509::Certificates path, impl_->current()->trust->Verify(chain, role));
  for (size_t i = 1; i + 1 < path.size(); ++i) {
    const std::lock_guard lock(impl_->mutex);
    std::erase_if(known, [&](const auto& one) { return X509_cmp(one.get(), path[i].get()) == 0; });
    if (known.size() == kMaxKnownIntermediates) known.erase(known.begin());
    known.push_back(path[i]);
  }
  return Identify(path.front().get());
}

Status TlsContext::WatchIdentity(IdentityWatcher watcher) {
  const std::lock_guard lock(impl_->watcher_mutex);
  if (watcher) TRY(watcher(impl_->current()->IdentityPem()));
  impl_->watcher = std::move(watcher);
  return {};
}

void TlsContext::CountPlaintext(std::string_view port) const {
  const std::lock_guard lock(impl_->mutex);
  ++impl_->plaintext_connections[std::string(port)];
}

TlsStats TlsContext::stats() const {
  const std::lock_guard lock(impl_->mutex);
  return {.days_left = impl_->in_use->DaysLeft(),
          .reloads = impl_->reloads,
          .files_refused = impl_->files_refused,
          .failed_handshakes = impl_->failed_handshakes,
          .plaintext_connections = impl_->plaintext_connections};
}

}  // namespace jangada::server
