// gRPC's message compression (gzip, deflate). gRPC would expand a message without a bound and
// before its caller is known, so it is told to leave that to us. Its C++ interface does not say
// which messages are compressed; their first bytes do. Pure; any thread.
#pragma once

#include <grpcpp/support/byte_buffer.h>
#include <grpcpp/support/status.h>

#include <cstddef>

namespace jangada::server::grpc_api {

/// A thread of gRPC handles a plain request of this size in about a millisecond.
inline constexpr size_t kCheapRequestBytes = 64 << 10;

/// Whether the workers must expand and parse the message.
bool IsCostlyToRead(grpc::ByteBuffer& wire);

/// Replaces a compressed message by what it stands for, and leaves any other as it is.
/// RESOURCE_EXHAUSTED, which gRPC answers to a plain one of that size: it expands to more than
/// `max_bytes`. INVALID_ARGUMENT: it is damaged.
grpc::Status Expand(grpc::ByteBuffer& wire, size_t max_bytes);

}  // namespace jangada::server::grpc_api
