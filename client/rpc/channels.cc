#include "client/rpc/channels.h"

#include <algorithm>
#include <csignal>
#include <future>
#include <utility>

#include "base/hosts_file.h"
#include "client/core.h"
#include "client/rpc/port_probe.h"
#include "jangada/v1/auth.grpc.pb.h"

namespace jangada::client {
namespace {

constexpr int kMaxMessageBytes = 64 << 20;
constexpr int kFirstReconnectMs = 50;
constexpr int kMaxReconnectMs = 500;
/// gRPC's name for this is the minimal backoff, but it is how long one connection attempt may take.
constexpr int kConnectTimeoutMs = 1000;
/// A connection over which nothing comes back any more is given up, whatever TCP still hopes for.
constexpr int kKeepaliveMs = 10'000;
constexpr int kKeepaliveTimeoutMs = 5'000;
/// Longer than a node delays the answer to a wrong password.
constexpr int64_t kLoginTimeoutMs = 15'000;
constexpr int64_t kProbeEveryUs = 3'000'000;

std::shared_ptr<grpc::Channel> Dial(const std::string& address, const TlsSettings& tls) {
  grpc::ChannelArguments arguments;
  arguments.SetMaxReceiveMessageSize(kMaxMessageBytes);
  arguments.SetMaxSendMessageSize(kMaxMessageBytes);
  arguments.SetInt(GRPC_ARG_INITIAL_RECONNECT_BACKOFF_MS, kFirstReconnectMs);
  arguments.SetInt(GRPC_ARG_MAX_RECONNECT_BACKOFF_MS, kMaxReconnectMs);
  arguments.SetInt(GRPC_ARG_MIN_RECONNECT_BACKOFF_MS, kConnectTimeoutMs);
  arguments.SetInt(GRPC_ARG_KEEPALIVE_TIME_MS, kKeepaliveMs);
  arguments.SetInt(GRPC_ARG_KEEPALIVE_TIMEOUT_MS, kKeepaliveTimeoutMs);
  arguments.SetInt(GRPC_ARG_ENABLE_HTTP_PROXY, 0);  // nodes are reached directly
  arguments.SetInt(GRPC_ARG_ENABLE_RETRIES, 0);     // retries are ours: only we know a call's fate
  arguments.SetInt(GRPC_ARG_DNS_ARES_QUERY_TIMEOUT_MS, LookupTimeoutMs(address));
  arguments.SetInt(GRPC_ARG_DNS_MIN_TIME_BETWEEN_RESOLUTIONS_MS, kLookupAgainMs);
  if (!tls.enabled) {
    return grpc::CreateCustomChannel(address, grpc::InsecureChannelCredentials(), arguments);
  }
  if (!tls.server_name.empty()) arguments.SetSslTargetNameOverride(tls.server_name);
  const grpc::SslCredentialsOptions credentials{.pem_root_certs = tls.authorities,
                                                .pem_private_key = tls.key,
                                                .pem_cert_chain = tls.certificate};
  return grpc::CreateCustomChannel(address, grpc::SslCredentials(credentials), arguments);
}

/// Whether gRPC's words say that nothing answered, so that a probe would learn nothing.
bool NothingAnswered(const std::string& why) {
  for (const char* words : {"refused", "timed out", "imeout", "No route", "unreachable", "DNS"}) {
    if (why.find(words) != std::string::npos) return true;
  }
  return false;
}

bool FailedToConnect(const Failure& failure) {
  return failure.disconnected && !failure.fate_unknown;
}

void BlockSigpipe() {
  sigset_t signals;
  sigemptyset(&signals);
  sigaddset(&signals, SIGPIPE);
  pthread_sigmask(SIG_BLOCK, &signals, nullptr);
}

}  // namespace

std::shared_ptr<Channels> MakeChannels(Executor& loop, const ClientOptions& options,
                                       TlsSettings tls) {
  return std::make_shared<Channels>(loop, options, std::move(tls));
}

Channels::Channels(Executor& loop, const ClientOptions& options, TlsSettings tls)
    : loop_(loop),
      options_(options),
      tokens_(loop, std::bind_front(&Channels::LogIn, this)),
      tls_(std::move(tls)) {}

Channels::~Channels() {
  logins_.CancelAndWait();
  if (prober_ != nullptr) prober_->Stop();
}

std::shared_ptr<grpc::Channel> Channels::To(const std::string& address) {
  const std::lock_guard lock(mutex_);
  std::shared_ptr<grpc::Channel>& channel = channels_[address];
  if (channel == nullptr) channel = Dial(address, tls_);
  return channel;
}

void Channels::AddGateway(const std::string& address) {
  const std::lock_guard lock(mutex_);
  gateways_.insert(address);
}

bool Channels::IsGateway(const std::string& address) {
  const std::lock_guard lock(mutex_);
  return gateways_.contains(address);
}

// ---- calls ----

void Channels::Authenticate(const std::string& node, grpc::ClientContext* context,
                            int64_t timeout_ms, Done<Nothing> ready) {
  if (!options_.client_id.empty()) context->AddMetadata("jangada-client-id", options_.client_id);
  if (options_.security.user.empty()) return ready(Nothing());
  tokens_.Get(node, timeout_ms,
              [context, ready = std::move(ready)](const Reply<std::string>& token) mutable {
                if (!token.ok()) return ready(token.failure());
                context->AddMetadata("authorization", "Bearer " + token.value());
                ready(Nothing());
              });
}

void Channels::LogIn(const std::string& node, Done<TokenCache::Token> done) {
  struct Login {
    grpc::ClientContext context;
    v1::LoginRequest request;
    v1::LoginResponse response;
    Done<TokenCache::Token> done;
  };
  const auto owner = std::make_shared<Login>();
  Login* const login = owner.get();
  login->request.set_user(options_.security.user);
  login->request.set_password(options_.security.password);
  login->done = std::move(done);
  SetDeadline(&login->context, kLoginTimeoutMs);
  logins_.Add(&login->context, owner);
  const auto finish = [this, node, login](const grpc::Status& status) {
    Reply<TokenCache::Token> reply =
        TokenCache::Token{login->response.token(), login->response.lifetime_ms()};
    if (const auto failure = Outcome(node, status)) reply = *failure;
    loop_.Post([done = std::move(login->done), reply]() mutable { done(std::move(reply)); });
    logins_.Remove(&login->context);  // after this the client may go
  };
  v1::Auth::Stub(To(node)).async()->Login(&login->context, &login->request, &login->response,
                                          finish);
}

std::optional<Failure> Channels::Outcome(const std::string& node, const grpc::Status& status) {
  if (status.ok()) {
    reached_a_node_ = true;
    return std::nullopt;
  }
  Failure failure = FailureOf(status, node);
  if (!failure.disconnected) reached_a_node_ = true;
  if (status.error_code() == grpc::StatusCode::UNAUTHENTICATED) {
    loop_.Post([this, node] { tokens_.Forget(node); });
  }
  if (!FailedToConnect(failure)) return failure;
  StartProbe(node, status.error_message());
  return WithDiagnosis(node, std::move(failure));
}

std::optional<Failure> Channels::Invoke(
    const std::string& node, int64_t timeout_ms,
    const std::function<grpc::Status(grpc::ClientContext*)>& send) {
  CHECK(!loop_.IsCurrent());
  const auto attempt = [&]() -> std::optional<Failure> {
    grpc::ClientContext context;
    SetDeadline(&context, timeout_ms);
    const auto ready = std::make_shared<std::promise<Reply<Nothing>>>();
    auto future = ready->get_future();
    loop_.Post([this, node, &context, timeout_ms, ready] {
      Authenticate(node, &context, timeout_ms,
                   [ready](const Reply<Nothing>& reply) { ready->set_value(reply); });
    });
    if (const Reply<Nothing> reply = future.get(); !reply.ok()) return reply.failure();
    return Outcome(node, send(&context));
  };
  std::optional<Failure> failure = attempt();
  const bool stale_token = failure && failure->error.code == ErrorCode::kPermissionDenied &&
                           failure->retriable && !failure->disconnected;
  if (stale_token) failure = attempt();
  if (!failure || !FailedToConnect(*failure)) return failure;
  AwaitProbes();
  return WithDiagnosis(node, *failure);
}

// ---- connections that fail ----

void Channels::StartProbe(const std::string& node, const std::string& why) {
  const std::lock_guard lock(mutex_);
  Diagnosis& diagnosis = diagnoses_[node];
  if (NothingAnswered(why)) return diagnosis.sentence.clear();
  if (loop_.NowUs() < diagnosis.next_probe_us) return;
  diagnosis.next_probe_us = INT64_MAX;
  if (prober_ == nullptr) {
    prober_ = std::make_unique<ThreadExecutor>("jangada-probe");
    prober_->Post([] { BlockSigpipe(); });
  }
  prober_->Post([this, node] { Probe(node); });
}

/// The files are read again first: a renewed certificate may be all that is needed.
void Channels::Probe(const std::string& node) {
  const Result<TlsSettings> tls = LoadTlsSettings(options_.security);
  std::string sentence =
      tls.ok() ? DiagnoseHandshake(node, *tls, kConnectTimeoutMs) : tls.error().message;
  decltype(channels_) outdated;  // destroyed after the lock; calls under way keep theirs
  const std::lock_guard lock(mutex_);
  if (tls.ok() && *tls != tls_) {
    tls_ = *tls;
    outdated.swap(channels_);
  }
  const int64_t now_us = loop_.NowUs();
  diagnoses_[node] = {std::move(sentence), now_us + kProbeEveryUs, now_us + 2 * kProbeEveryUs};
}

void Channels::AwaitProbes() {
  std::unique_lock lock(mutex_);
  ThreadExecutor* const prober = prober_.get();
  lock.unlock();
  if (prober != nullptr) prober->RunAndWait([] {});
}

Failure Channels::WithDiagnosis(const std::string& node, Failure failure) {
  const std::lock_guard lock(mutex_);
  const auto found = diagnoses_.find(node);
  if (found == diagnoses_.end() || found->second.sentence.empty() ||
      loop_.NowUs() >= found->second.valid_until_us) {
    return failure;
  }
  failure.error = {ErrorCode::kPermissionDenied, found->second.sentence};
  const bool tried_all = std::ranges::all_of(
      options_.bootstrap, [this](const std::string& one) { return diagnoses_.contains(one); });
  if (tried_all && !reached_a_node_) failure.retriable = failure.disconnected = false;
  return failure;
}

}  // namespace jangada::client
