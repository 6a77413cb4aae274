// Where gRPC's own log lines go. It has a function for that up to version 1.64, and logs through
// Abseil since. For programs only: a library must leave this to its user.
#pragma once

#include <grpc/support/log.h>
#include <grpcpp/version_info.h>

#include <cstdlib>
#include <string_view>

#if GRPC_CPP_VERSION_MAJOR > 1 || GRPC_CPP_VERSION_MINOR >= 65
#define JANGADA_GRPC_LOGS_THROUGH_ABSEIL
#include <absl/log/globals.h>
#include <absl/log/initialize.h>
#include <absl/log/log_sink.h>
#include <absl/log/log_sink_registry.h>
#endif

namespace jangada::compat {

struct GrpcLogLine {
  std::string_view file;
  int line = 0;
  bool is_error = false;  // other lines come only if GRPC_VERBOSITY asks for them
  std::string_view text;
};
using GrpcLogWriter = void (*)(const GrpcLogLine&);

#ifdef JANGADA_GRPC_LOGS_THROUGH_ABSEIL

inline bool IsGrpcVerbose() { return std::getenv("GRPC_VERBOSITY") != nullptr; }

/// gRPC prints its errors on stderr, and nothing else. A program calls this or the next, once.
inline void PrintGrpcErrors() {
  absl::InitializeLog();
  if (IsGrpcVerbose()) absl::SetStderrThreshold(absl::LogSeverityAtLeast::kInfo);
}

/// gRPC's lines go to `kWrite`, on any thread.
template <GrpcLogWriter kWrite>
void RouteGrpcLog() {
  class Sink final : public absl::LogSink {
   public:
    void Send(const absl::LogEntry& entry) override {
      const bool is_error = entry.log_severity() >= absl::LogSeverity::kError;
      if (!is_error && !is_verbose_) return;
      kWrite({entry.source_filename(), entry.source_line(), is_error, entry.text_message()});
    }

   private:
    const bool is_verbose_ = IsGrpcVerbose();
  };
  static auto* const sink = new Sink;  // gRPC's threads outlive static objects
  absl::InitializeLog();
  absl::SetStderrThreshold(absl::LogSeverityAtLeast::kFatal);
  absl::AddLogSink(sink);
}

#else

inline void PrintGrpcErrors() {}

template <GrpcLogWriter kWrite>
void RouteGrpcLog() {
  gpr_set_log_function([](gpr_log_func_args* line) {
    kWrite({line->file, line->line, line->severity == GPR_LOG_SEVERITY_ERROR, line->message});
  });
}

#endif

}  // namespace jangada::compat
