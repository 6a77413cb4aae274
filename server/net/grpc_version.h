// The one version of gRPC whose private layouts grpc_tsi.h and grpc_window_updates.cc declare.
#pragma once

#include <grpc/grpc.h>

#include <string_view>

namespace jangada::server {

/// gRPC 1.51, as Debian 12 ships it, on a 64-bit machine.
inline bool IsKnownGrpc() {
  return sizeof(void*) == 8 && std::string_view(grpc_version_string()) == "29.0.0";
}

}  // namespace jangada::server
