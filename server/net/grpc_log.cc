#include "server/net/grpc_log.h"

#include <grpc/support/time.h>

#include <cstdint>
#include <mutex>
#include <string>
#include <string_view>

#include "base/compat/grpc_log.h"
#include "base/exit_guard.h"
#include "base/log.h"
#include "base/log_rate_limiter.h"

namespace jangada::server {
namespace {

void LogForGrpc(const compat::GrpcLogLine& line) {
  // Harmless: there is one certificate for all names, and handshakes are cut short at a stop.
  for (const char* harmless : {"No match found for server name", "cancel_check_peer"}) {
    if (line.text.find(harmless) != std::string_view::npos) return;
  }
  static auto* const notices = new LogRateLimiter();
  const int64_t now_us = gpr_now(GPR_CLOCK_MONOTONIC).tv_sec * 1'000'000;
  if (!line.is_error) {
    log::Info("grpc reports text=\"{}\"", line.text);
  } else if (const uint64_t times =
                 notices->Note(std::string(line.file) + std::to_string(line.line), now_us)) {
    log::Warn("grpc reports times={} text=\"{}\"", times, line.text);
  }
}

void LogUnlessExiting(const compat::GrpcLogLine& line) {
  log::ExitGuard::Get().Run([&line] { LogForGrpc(line); });
}

}  // namespace

void TakeOverGrpcLog() {
  static std::once_flag once;
  std::call_once(once, [] {
    log::ExitGuard::Get();
    compat::RouteGrpcLog<LogUnlessExiting>();
  });
}

}  // namespace jangada::server
