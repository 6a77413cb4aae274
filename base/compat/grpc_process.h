// Settings of the whole process that only Debian's gRPC 1.51 and its Abseil need. For programs
// only, before their first use of gRPC.
#pragma once

#include <grpcpp/version_info.h>

#if GRPC_CPP_VERSION_MAJOR == 1 && GRPC_CPP_VERSION_MINOR == 51
#define JANGADA_GRPC_1_51
#include <absl/synchronization/mutex.h>

#include <cstdlib>
#endif

namespace jangada::compat {

#ifdef JANGADA_GRPC_1_51

/// Debian builds Abseil as for debugging: every lock of gRPC's would enter a graph of all locks,
/// under one lock of its own, and an order that differs would end the process.
inline void IgnoreLockOrder() {
  absl::SetMutexDeadlockDetectionMode(absl::OnDeadlockCycle::kIgnore);
}

/// Otherwise gRPC reads in pieces of 64 KiB whatever it is told, and followers must copy every
/// large batch together (server/peer/frame_buffer.h). Later versions have no such switch.
inline void ReadInLargeBuffers() { setenv("GRPC_EXPERIMENTS", "-tcp_read_chunks", /*replace=*/0); }

#else

inline void IgnoreLockOrder() {}
inline void ReadInLargeBuffers() {}

#endif

}  // namespace jangada::compat
