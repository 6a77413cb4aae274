#include "server/grpc/grpc_server.h"

#include <grpcpp/ext/health_check_service_server_builder_option.h>
#include <grpcpp/grpcpp.h>
#include <grpcpp/resource_quota.h>

#include <algorithm>
#include <charconv>
#include <chrono>
#include <deque>
#include <memory>
#include <mutex>
#include <optional>
#include <thread>
#include <vector>

#include "base/check.h"
#include "base/descriptors.h"
#include "base/log.h"
#include "jangada/v1/admin.grpc.pb.h"
#include "jangada/v1/group.grpc.pb.h"
#include "jangada/v1/log.grpc.pb.h"
#include "jangada/v1/transaction.grpc.pb.h"
#include "server/grpc/call/router.h"
#include "server/grpc/call/service_context.h"
#include "server/grpc/call/timer.h"
#include "server/grpc/groups/group_lag_watch.h"
#include "server/grpc/intake/health.h"
#include "server/grpc/intake/reflection_proxy.h"
#include "server/grpc/queues/queue_service.h"
#include "server/grpc/services.h"
#include "server/net/grpc_port.h"
#include "server/net/sockets.h"
#include "server/security/security.h"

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
               CannotListen("gRPC clients", address, opened.error(), "grpc.listen")};
}

/// gRPC receives a whole message before it checks its size, and before the gate sees the caller. It
/// bounds those buffers only for a whole server, and then resets the streams of any client. So the
/// port has several servers, and an address fills the buffers of one.
constexpr size_t kServers = 4;

/// Of one server.
size_t BufferBytes(const GrpcServerOptions& options) {
  constexpr size_t kFewestMessages = 4;
  constexpr size_t kEnoughMessages = 32;
  constexpr size_t kEnoughForSmallOnes = size_t{256} << 20;
  const size_t enough = std::max(kEnoughMessages * options.max_message_bytes, kEnoughForSmallOnes);
  return std::clamp(options.max_buffered_bytes / grpc_api::AddressShares::kParts,
                    kFewestMessages * options.max_message_bytes, enough);
}

/// gRPC counts its calls in the buffers too. An address must reach its limit on calls before it
/// fills them, or the other addresses of its server would be refused with it.
size_t QuotaBytes(const GrpcServerOptions& options) {
  constexpr size_t kRoomForCall = size_t{24} << 10;  // one takes 17 KiB in gRPC 1.83
  return std::max(BufferBytes(options),
                  options.max_calls / grpc_api::AddressShares::kParts * kRoomForCall);
}

/// An address's throttled streams may fill half of its server's buffers.
size_t ParkingPlacesOfAddress(const GrpcServerOptions& options) {
  constexpr size_t kFewest = 4;
  return std::max(kFewest, BufferBytes(options) / 2 / grpc_api::ParkingPlaces::kBytesOfPlace);
}

void SetLimits(const GrpcServerOptions& options, grpc::ServerBuilder& builder) {
  // A ping that nobody answers is one more thing that the system waits for: it comes after the
  // system has given up whoever vanished.
  constexpr int kKeepaliveMs = kVanishedMs + 5'000;
  constexpr int kMinClientPingMs = 5'000;
  const auto max_message_bytes = static_cast<int>(options.max_message_bytes);
  builder.SetMaxReceiveMessageSize(max_message_bytes);
  builder.SetMaxSendMessageSize(-1);  // responses have bounds of their own
  builder.AddChannelArgument(GRPC_ARG_KEEPALIVE_TIME_MS, kKeepaliveMs);
  builder.AddChannelArgument(GRPC_ARG_HTTP2_MIN_RECV_PING_INTERVAL_WITHOUT_DATA_MS,
                             kMinClientPingMs);
  builder.AddChannelArgument(GRPC_ARG_KEEPALIVE_PERMIT_WITHOUT_CALLS, 1);
  if (options.security != nullptr && options.security->trusts_providers()) {
    builder.AddChannelArgument(GRPC_ARG_MAX_METADATA_SIZE,
                               static_cast<int>(security::kMaxBytesWithToken));
  }
}

/// Gets every call of one server, and answers those of an unknown method with UNIMPLEMENTED.
class AllServices final : public grpc::CallbackGenericService {
 public:
  AllServices(const grpc_api::Router& router, grpc_api::Health& health,
              grpc_api::ReflectionProxy& reflection, Windows windows)
      : router_(router), health_(health), reflection_(reflection), windows_(windows) {}

  grpc::ServerGenericBidiReactor* CreateReactor(
      grpc::GenericCallbackServerContext* context) override {
    if (auto* call = router_.Serve(*context, windows_ == Windows::kNarrow)) return call;
    if (auto* call = health_.Serve(context->method())) return call;
    if (auto* call = reflection_.Serve(context->method())) return call;
    return CallbackGenericService::CreateReactor(context);
  }

 private:
  const grpc_api::Router& router_;
  grpc_api::Health& health_;
  grpc_api::ReflectionProxy& reflection_;
  const Windows windows_;
};

}  // namespace

struct GrpcServer::Impl {
  Impl(Broker& broker, const GrpcServerOptions& options)
      : shared(broker, options, ParkingPlacesOfAddress(options)),
        front({.name = "grpc",
               .answer = options.answer_to_others,
               .pending = descriptors::Current().pending_grpc,
               .table = options.connections}) {}

  Status AddServer(const grpc::ResourceQuota& buffers, Windows windows);
  grpc_api::WatchedGroups Watched() const {
    const std::lock_guard lock(watched);
    return lag_watch ? lag_watch->groups() : grpc_api::WatchedGroups();
  }

  grpc_api::ServiceContext shared;
  grpc_api::Router router{shared};
  grpc_api::Health health{{"", v1::Log::service_full_name(), v1::Admin::service_full_name(),
                           v1::ConsumerGroup::service_full_name(),
                           v1::Transactions::service_full_name(), v1::Queue::service_full_name()}};
  std::optional<grpc_api::ReflectionProxy> reflection;
  std::deque<AllServices> services;  // one for each server
  ConnectionAcceptor front;
  GrpcPort port{front};
  /// Whoever watches the node still asks for this while it ends.
  mutable std::mutex watched;
  std::shared_ptr<grpc_api::GroupLagWatch> lag_watch;  // changes under `watched`
  std::vector<std::unique_ptr<grpc::Server>> servers;
  std::thread stopper;  // gRPC's shutdown blocks
};

Status GrpcServer::Impl::AddServer(const grpc::ResourceQuota& buffers, Windows windows) {
  grpc::ServerBuilder builder;
  SetLimits(shared.options, builder);
  builder.SetResourceQuota(buffers);
  port.AddTo(builder, shared.options.tls, GrpcPortKind::kClient, windows);
  if (!reflection) reflection.emplace(router.TakeListed());
  builder.RegisterCallbackGenericService(
      &services.emplace_back(router, health, *reflection, windows));
  builder.SetOption(std::make_unique<grpc::HealthCheckServiceServerBuilderOption>(nullptr));
  std::unique_ptr<grpc::Server> server = builder.BuildAndStart();
  if (server == nullptr) {
    return Error{ErrorCode::kInternal, "gRPC could not start a server for its clients"};
  }
  servers.push_back(std::move(server));
  return {};
}

GrpcServer::GrpcServer(Broker& broker, const GrpcServerOptions& options)
    : impl_(std::make_unique<Impl>(broker, options)) {
  grpc_api::Router& router = impl_->router;
  AddLogService(router);
  AddAdminService(router);
  AddGroupService(router);
  AddTransactionService(router);
  AddQueueService(router);
  AddMirrorService(router);
  AddPreviewService(router);
  if (options.security != nullptr) {
    AddAuthService(router);
    AddSecurityService(router);
  }
  if (options.config_admin != nullptr) AddClusterConfigService(router);
  if (options.trash_admin != nullptr) AddTrashService(router);
  if (options.maintenance != nullptr) AddMaintenanceService(router);
  if (options.recovery != nullptr) AddRecoveryService(router);
  if (options.backup_admin != nullptr) AddBackupService(router);
  if (options.reporter != nullptr) {
    AddStatusService(router, impl_->shared, [this] { return impl_->Watched(); });
  }
  if (options.quota_admin != nullptr) AddQuotaService(router);
}

GrpcServer::~GrpcServer() { Shutdown(0); }

Status GrpcServer::Start(const std::string& address) {
  CHECK(impl_->servers.empty());
  TRY(OpenAt(address, &impl_->front));
  for (size_t i = 0; i < kServers; ++i) {
    grpc::ResourceQuota buffers;  // twins share them
    buffers.Resize(QuotaBytes(impl_->shared.options));
    TRY(impl_->AddServer(buffers, Windows::kWide));
    TRY(impl_->AddServer(buffers, Windows::kNarrow));
  }
  impl_->port.Start();
  if (const int64_t every_us = impl_->shared.options.group_lag_every_us; every_us > 0) {
    const std::lock_guard lock(impl_->watched);
    impl_->lag_watch = std::make_shared<grpc_api::GroupLagWatch>(impl_->shared, every_us);
  }
  log::Info("listening for grpc clients address={} port={}", address, port());
  return {};
}

void GrpcServer::SetServing(bool serving) { impl_->health.SetServing(serving); }

GrpcStats GrpcServer::stats() const {
  const grpc_api::ServiceContext& shared = impl_->shared;
  grpc_api::WatchedGroups watched = impl_->Watched();
  return {.methods = shared.meter.Stats(),
          .produce_bytes = shared.produce_bytes.used(),
          .produce_limit_bytes = shared.produce_bytes.limit(),
          .throttled = shared.throttled,
          .consume_bytes = shared.consume_bytes.used(),
          .forwarded = shared.forwarding.forwarded(),
          .groups = std::move(watched.lags),
          .unnamed_groups = watched.unnamed,
          .knows_groups = !watched.is_withdrawn,
          .anonymous_calls = shared.gate.anonymous_calls()};
}

uint16_t GrpcServer::port() const {
  CHECK(!impl_->servers.empty());
  return impl_->front.port();
}

void GrpcServer::BeginShutdown(int64_t grace_us) {
  if (impl_->servers.empty() || impl_->stopper.joinable()) return;
  impl_->stopper = std::thread([impl = impl_.get(), deadline = grpc_api::AfterNow(grace_us)] {
    impl->front.Stop();
    impl->shared.stopping.Cancel();
    std::vector<std::jthread> stoppers;  // or one takes new calls while another finishes its own
    stoppers.reserve(impl->servers.size());
    for (const auto& server : impl->servers) {
      stoppers.emplace_back([&server, deadline] {
        server->Shutdown(grpc_api::ToGrpc(deadline));
        server->Wait();
      });
    }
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
  impl_->servers.clear();
  log::Info("stopped listening for grpc clients port={}", impl_->front.port());
}

}  // namespace jangada::server
