#include "server/net/grpc_port.h"

#include <grpcpp/grpcpp.h>
#include <grpcpp/support/server_interceptor.h>

#include <utility>
#include <vector>

namespace jangada::server {
namespace {

namespace experimental = grpc::experimental;
using NewConnection = experimental::ExternalConnectionAcceptor::NewConnectionParameters;

/// gRPC does not report the end of a handshake; a connection's first call proves it. This factory
/// sees every call and intercepts none.
class FirstCalls final : public experimental::ServerInterceptorFactoryInterface {
 public:
  explicit FirstCalls(ConnectionAcceptor& acceptor) : acceptor_(acceptor) {}

  experimental::Interceptor* CreateServerInterceptor(experimental::ServerRpcInfo* call) override {
    if (acceptor_.pending() > 0) acceptor_.OnAdmitted(call->server_context()->peer());
    return nullptr;
  }

 private:
  ConnectionAcceptor& acceptor_;
};

/// gRPC adds its reflection service to every server of a program that links it, without a bound.
class WithoutReflection final : public grpc::ServerBuilderOption {
 public:
  void UpdateArguments(grpc::ChannelArguments*) override {}
  void UpdatePlugins(std::vector<std::unique_ptr<grpc::ServerBuilderPlugin>>* plugins) override {
    std::erase_if(*plugins,
                  [](const auto& plugin) { return plugin->name() == "proto_server_reflection"; });
  }
};

}  // namespace

void GrpcPort::AddTo(grpc::ServerBuilder& builder, const GrpcTls* tls, GrpcPortKind kind) {
  builder.SetOption(std::make_unique<WithoutReflection>());
  constexpr auto kFromFd = grpc::ServerBuilder::experimental_type::ExternalConnectionType::FROM_FD;
  if (tls == nullptr || tls->mode(kind) == TlsMode::kTransition) {
    plaintext_ = builder.experimental().AddExternalConnectionAcceptor(
        kFromFd, grpc::InsecureServerCredentials());
  }
  if (tls == nullptr) return;
  context_ = &tls->context();
  tls_ = builder.experimental().AddExternalConnectionAcceptor(
      kFromFd, tls->ServerCredentials(kind, acceptor_.handshakes()));
  builder.AddChannelArgument(GRPC_ARG_SERVER_HANDSHAKE_TIMEOUT_MS,
                             static_cast<int>(acceptor_.options().patience_us / 1000));
  if (acceptor_.options().waits_for_admission) return;
  std::vector<std::unique_ptr<experimental::ServerInterceptorFactoryInterface>> factories;
  factories.push_back(std::make_unique<FirstCalls>(acceptor_));
  builder.experimental().SetInterceptorCreators(std::move(factories));
}

void GrpcPort::Start() {
  ConnectionAcceptor::PlaintextHandler on_plaintext = [this](int fd) {
    if (context_ != nullptr) context_->CountPlaintext(acceptor_.options().name);
    NewConnection connection;
    connection.fd = fd;
    plaintext_->HandleNewConnection(&connection);
  };
  ConnectionAcceptor::TlsHandler on_tls = [this](int fd, const std::string& hello) {
    // gRPC answers the hello within this call. So the costly part of a handshake, the signature,
    // runs on the acceptor's thread, and not on those that carry Raft's messages.
    const grpc::Slice read(hello);
    NewConnection connection;
    connection.fd = fd;
    connection.read_buffer = grpc::ByteBuffer(&read, 1);
    tls_->HandleNewConnection(&connection);
  };
  acceptor_.Start(plaintext_ ? std::move(on_plaintext) : nullptr,
                  tls_ ? std::move(on_tls) : nullptr);
}

}  // namespace jangada::server
