#include "server/grpc/grpc_server.h"

#include <grpcpp/grpcpp.h>
#include <grpcpp/health_check_service_interface.h>
#include <grpcpp/resource_quota.h>

#include <algorithm>
#include <charconv>
#include <chrono>
#include <memory>
#include <mutex>
#include <optional>
#include <thread>

#include "base/check.h"
#include "base/descriptors.h"
#include "base/log.h"
#include "server/grpc/access/auth_service.h"
#include "server/grpc/access/security_service.h"
#include "server/grpc/admin/admin_service.h"
#include "server/grpc/admin/cluster_config_service.h"
#include "server/grpc/admin/maintenance_service.h"
#include "server/grpc/admin/recovery_service.h"
#include "server/grpc/admin/status_service.h"
#include "server/grpc/admin/trash_service.h"
#include "server/grpc/call/service_context.h"
#include "server/grpc/call/timer.h"
#include "server/grpc/groups/group_lag_watch.h"
#include "server/grpc/groups/group_service.h"
#include "server/grpc/intake/call_context.h"
#include "server/grpc/intake/raw_services.h"
#include "server/grpc/intake/reflection_proxy.h"
#include "server/grpc/log/log_service.h"
#include "server/grpc/transactions/transaction_service.h"
#include "server/net/grpc_port.h"

namespace jangada::server {
namespace {

struct HostAndPort {
  std::string host;  // without the brackets of an IPv6 address
  uint16_t port = 0;
};

std::optional<HostAndPort> Parse(const std::string& address) {
  const size_t colon = address.rfind(':');
  if (colon == std::string::npos) return std::nullopt;
  HostAndPort parsed{.host = address.substr(0, colon)};
  if (parsed.host.starts_with('[') && parsed.host.ends_with(']')) {
    parsed.host = parsed.host.substr(1, parsed.host.size() - 2);
  }
  const char* const last = address.data() + address.size();
  const auto port = std::from_chars(address.data() + colon + 1, last, parsed.port);
  if (port.ec != std::errc() || port.ptr != last) return std::nullopt;
  return parsed;
}

Status OpenAt(const std::string& address, ConnectionAcceptor* shared) {
  const auto parsed = Parse(address);
  Status opened = Error{ErrorCode::kUnavailable, "it must be HOST:PORT"};
  if (parsed) opened = shared->Open(parsed->host, parsed->port);
  if (opened.ok()) return {};
  return Error{ErrorCode::kUnavailable,
               "Cannot listen for gRPC clients at " + address + ": " + opened.error().message +
                   "; stop the other process or configure another address."};
}

/// gRPC receives and decompresses a whole message before it checks its size, and before the gate
/// sees the caller.
void BoundInput(const GrpcServerOptions& options, grpc::ServerBuilder& builder) {
  constexpr size_t kFewestMessages = 8;
  constexpr size_t kEnoughMessages = 64;
  constexpr size_t kEnoughForSmallOnes = size_t{256} << 20;
  const size_t enough = std::max(kEnoughMessages * options.max_message_bytes, kEnoughForSmallOnes);
  grpc::ResourceQuota quota("clients");
  quota.Resize(
      std::clamp(options.max_buffered_bytes, kFewestMessages * options.max_message_bytes, enough));
  builder.SetResourceQuota(quota);
  if (!options.authentication || options.allow_anonymous) return;
  // The quota does not count decompressed bytes, which can be a thousand times as many.
  builder.SetCompressionAlgorithmSupportStatus(GRPC_COMPRESS_DEFLATE, false);
  builder.SetCompressionAlgorithmSupportStatus(GRPC_COMPRESS_GZIP, false);
}

}  // namespace

struct GrpcServer::Impl {
  Impl(Broker& broker, const GrpcServerOptions& options)
      : shared(broker, options),
        log_service(shared),
        admin_service(shared),
        group_service(shared),
        transaction_service(grpc_api::MakeTransactionService(shared)),
        front({.name = "grpc",
               .answer = options.answer_to_others,
               .pending = descriptors::Current().pending_grpc,
               .table = options.connections}) {
    if (options.security != nullptr) {
      auth_service = grpc_api::MakeAuthService(shared.gate);
      security_service = grpc_api::MakeSecurityService(shared.gate);
    }
    if (options.config_admin != nullptr) config_service.emplace(shared.gate, *options.config_admin);
    if (options.trash_admin != nullptr) trash_service.emplace(shared.gate, *options.trash_admin);
    if (options.maintenance != nullptr) {
      maintenance_service =
          grpc_api::MakeMaintenanceService(shared.gate, broker, *options.maintenance);
    }
    if (options.recovery != nullptr) recovery_service.emplace(shared.gate, *options.recovery);
  }

  void RegisterServices(grpc::ServerBuilder& builder);

  grpc_api::ServiceContext shared;
  grpc_api::LogService log_service;
  grpc_api::AdminService admin_service;
  grpc_api::GroupService group_service;
  std::unique_ptr<grpc::Service> transaction_service;
  std::unique_ptr<grpc::Service> auth_service;
  std::unique_ptr<grpc::Service> security_service;
  std::optional<grpc_api::ClusterConfigService> config_service;
  std::optional<grpc_api::TrashService> trash_service;
  std::unique_ptr<grpc::Service> maintenance_service;
  std::optional<grpc_api::RecoveryService> recovery_service;
  std::unique_ptr<grpc::Service> status_service;
  std::vector<std::unique_ptr<grpc::Service>> raw_services;  // in front of those
  std::optional<grpc_api::ReflectionProxy> reflection;
  ConnectionAcceptor front;
  GrpcPort port{front};
  /// Whoever watches the node still asks for these two while they end.
  mutable std::mutex watched;
  std::shared_ptr<grpc_api::GroupLagWatch> lag_watch;  // changes under `watched`
  std::unique_ptr<grpc::Server> server;                // changes under `watched`
  std::thread stopper;                                 // gRPC's shutdown blocks
};

void GrpcServer::Impl::RegisterServices(grpc::ServerBuilder& builder) {
  const auto if_any = [](auto& service) -> grpc::Service* { return service ? &*service : nullptr; };
  std::vector<std::unique_ptr<grpc::Service>> listed;
  for (grpc::Service* typed : std::initializer_list<grpc::Service*>{
           &log_service, &admin_service, &group_service, transaction_service.get(),
           if_any(auth_service), if_any(security_service), if_any(config_service),
           if_any(trash_service), if_any(maintenance_service), if_any(recovery_service),
           if_any(status_service)}) {
    if (typed == nullptr) continue;
    grpc_api::RawService raw = grpc_api::MakeRawService(shared, *typed);
    builder.RegisterService(raw.service.get());
    raw_services.push_back(std::move(raw.service));
    listed.push_back(std::move(raw.listed));
  }
  builder.RegisterCallbackGenericService(&reflection.emplace(std::move(listed)));
  builder.SetContextAllocator(std::make_unique<grpc_api::CallContextAllocator>());
}

GrpcServer::GrpcServer(Broker& broker, const GrpcServerOptions& options)
    : impl_(std::make_unique<Impl>(broker, options)) {
  if (options.reporter == nullptr) return;
  impl_->status_service = grpc_api::MakeStatusService(impl_->shared, *options.reporter,
                                                      [this] { return stats().groups; });
}

GrpcServer::~GrpcServer() { Shutdown(0); }

Status GrpcServer::Start(const std::string& address) {
  CHECK(impl_->server == nullptr);
  TRY(OpenAt(address, &impl_->front));
  grpc::EnableDefaultHealthCheckService(true);
  // A ping that nobody answers is one more thing that the system waits for: it comes after the
  // system has given up whoever vanished.
  constexpr int kKeepaliveMs = kVanishedMs + 5'000;
  constexpr int kMinClientPingMs = 5'000;
  const auto max_message_bytes = static_cast<int>(impl_->shared.options.max_message_bytes);
  grpc::ServerBuilder builder;
  builder.SetMaxReceiveMessageSize(max_message_bytes);
  // What a smaller limit for requests must not forbid is a response: those have bounds of their
  // own.
  builder.SetMaxSendMessageSize(
      std::max(max_message_bytes, static_cast<int>(kMaxGrpcMessageBytes)));
  builder.AddChannelArgument(GRPC_ARG_KEEPALIVE_TIME_MS, kKeepaliveMs);
  builder.AddChannelArgument(GRPC_ARG_HTTP2_MIN_RECV_PING_INTERVAL_WITHOUT_DATA_MS,
                             kMinClientPingMs);
  builder.AddChannelArgument(GRPC_ARG_KEEPALIVE_PERMIT_WITHOUT_CALLS, 1);
  const GrpcServerOptions& options = impl_->shared.options;
  BoundInput(options, builder);
  impl_->port.AddTo(builder, options.tls, GrpcPortKind::kClient);
  impl_->RegisterServices(builder);
  impl_->server = builder.BuildAndStart();
  if (impl_->server == nullptr) {
    return Error{ErrorCode::kInternal, "gRPC could not start a server for its clients"};
  }
  impl_->port.Start();
  SetServing(false);
  if (const int64_t every_us = impl_->shared.options.group_lag_every_us; every_us > 0) {
    const std::lock_guard lock(impl_->watched);
    impl_->lag_watch = std::make_shared<grpc_api::GroupLagWatch>(impl_->shared, every_us);
  }
  log::Info("listening for grpc clients address={} port={}", address, port());
  return {};
}

void GrpcServer::SetServing(bool serving) {
  const std::lock_guard lock(impl_->watched);
  if (impl_->server == nullptr) return;
  auto* health = impl_->server->GetHealthCheckService();
  health->SetServingStatus(serving);  // of the node: the empty name
  health->SetServingStatus(v1::Log::service_full_name(), serving);
  health->SetServingStatus(v1::Admin::service_full_name(), serving);
  health->SetServingStatus(v1::ConsumerGroup::service_full_name(), serving);
  health->SetServingStatus(v1::Transactions::service_full_name(), serving);
}

GrpcStats GrpcServer::stats() const {
  const grpc_api::ServiceContext& shared = impl_->shared;
  std::vector<GroupLagStats> groups;
  {
    const std::lock_guard lock(impl_->watched);
    if (impl_->lag_watch) groups = impl_->lag_watch->stats();
  }
  return {.methods = shared.meter.Stats(),
          .produce_bytes = shared.produce_bytes.used(),
          .produce_limit_bytes = shared.produce_bytes.limit(),
          .throttled = shared.throttled,
          .consume_bytes = shared.consume_bytes.used(),
          .forwarded = shared.forwarding.forwarded(),
          .groups = std::move(groups),
          .anonymous_calls = shared.gate.anonymous_calls()};
}

uint16_t GrpcServer::port() const {
  CHECK(impl_->server != nullptr);
  return impl_->front.port();
}

void GrpcServer::BeginShutdown(int64_t grace_us) {
  if (impl_->server == nullptr || impl_->stopper.joinable()) return;
  impl_->stopper = std::thread([impl = impl_.get(), deadline = grpc_api::AfterNow(grace_us)] {
    impl->front.Stop();
    impl->shared.stopping.Cancel();
    impl->server->Shutdown(grpc_api::ToGrpc(deadline));
    impl->server->Wait();
  });
}

void GrpcServer::AwaitShutdown() {
  if (!impl_->stopper.joinable()) return;
  std::shared_ptr<grpc_api::GroupLagWatch> lag_watch;
  {
    const std::lock_guard lock(impl_->watched);
    lag_watch = std::move(impl_->lag_watch);
  }
  lag_watch.reset();
  impl_->stopper.join();
  std::unique_ptr<grpc::Server> server;
  {
    const std::lock_guard lock(impl_->watched);
    server = std::move(impl_->server);
  }
  server.reset();
  log::Info("stopped listening for grpc clients port={}", impl_->front.port());
}

}  // namespace jangada::server
