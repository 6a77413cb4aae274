// A client's beginning and end, and the health check. Its other calls are in admin/.
#include "jangada/client.h"

#include <utility>

#include "base/host_port.h"
#include "client/core.h"
#include "client/tokens/token_options.h"
#include "client/tokens/token_source.h"
#include "client/waits.h"
#include "client/warning.h"

namespace jangada::client {
namespace {

/// host:port, or one of gRPC's own names for addresses, such as "dns:///log.example.com:7092".
Status CheckAddress(const std::string& address) {
  for (const char* scheme : {"dns:", "ipv4:", "ipv6:"}) {
    if (address.starts_with(scheme)) return {};
  }
  const auto read = ParseHostPort(address);
  return read.ok() ? Status() : Status(read.error());
}

}  // namespace

Status Core::RunOnLoop(Callback<> task) {
  TRY(fork_guard.Check());
  if (loop.RunAndWait(std::move(task))) return {};
  return Error{ErrorCode::kShuttingDown, "the client is closed"};
}

void Core::Warn(const std::string& sentence) const { GiveWarning(options, sentence); }

Client::Client(std::unique_ptr<Core> core) : core_(std::move(core)) {}

Client::~Client() {
  if (core_->fork_guard.inherited()) Leak(std::move(core_));
}

Result<std::unique_ptr<Client>> Client::Make(ClientOptions options) {
  TRY(ForkGuard::CheckProcess());
  if (options.bootstrap.empty()) {
    return Error{ErrorCode::kInvalidArgument, "no node is named; give one as host:port"};
  }
  for (const std::string& address : options.bootstrap) {
    TRY(CheckAddress(address));
  }
  TRY(Check(options));
  if (HasTokenSource(options.security)) {
    TRY_ASSIGN(options.security.tls, TokensNeedTls(options.security, options.bootstrap));
    TRY(CheckTokenFiles(options.security));
  }
  TRY_ASSIGN(TlsSettings tls, LoadTlsSettings(options.security));
  auto core = std::make_unique<Core>(std::move(options), std::move(tls));
  return std::unique_ptr<Client>(new Client(std::move(core)));
}

Result<bool> Client::IsServing(const std::string& address, int64_t timeout_ms) {
  TRY(core_->fork_guard.Check());
  TRY(CheckAddress(address));
  return core_->channels.CheckHealth(address, BoundedMs(timeout_ms));
}

}  // namespace jangada::client
