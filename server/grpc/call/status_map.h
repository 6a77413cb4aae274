// The one map between our errors and gRPC's: Error -> grpc::Status with an ErrorDetail for
// programs, and back for answers of another node. Rule 4 of the architecture decides it:
// UNAVAILABLE, which gRPC libraries are told to retry, is only ever said of what was surely not
// done. Pure; any thread.
#pragma once

#include <grpcpp/grpcpp.h>

#include <cstddef>
#include <optional>

#include "base/result.h"
#include "jangada/v1/common.pb.h"
#include "server/broker/broker.h"

namespace jangada::server::grpc_api {

/// Of an error's message. A status travels as metadata, and clients drop what is longer than 8 KiB
/// of it, code and all. The message is in there three times, in the worst case three bytes for one
/// (percent encoding) and twice four for three (base 64).
inline constexpr size_t kMaxMessageBytes = 1'200;
static_assert(kMaxMessageBytes * (3 + 2 * 4 / 3.0) < 7'000, "the other fields need room, too");

/// How an error presents itself to a client.
struct Presentation {
  grpc::StatusCode code = grpc::StatusCode::INTERNAL;
  v1::Fate fate = v1::FATE_UNSPECIFIED;
  bool retriable = false;
};
Presentation PresentationOf(ErrorCode code);

/// `where`: the partition concerned, if any; a kNotLeader then names the leader as `broker` sees
/// it.
v1::ErrorDetail DetailOf(const Error& error, const TopicPartition* where, const Broker& broker);

/// OK is not an Error: every status made here carries the detail.
grpc::Status StatusOf(const Error& error, const TopicPartition* where, const Broker& broker);

/// For an error about credentials, whose kPermissionDenied becomes UNAUTHENTICATED. `retriable`:
/// after a new login.
grpc::Status Unauthenticated(const Error& error, bool retriable, const Broker& broker);

/// What another node said, read from the status's details; nullopt if the status has none.
std::optional<v1::ErrorDetail> DetailFrom(const grpc::Status& status);

/// Of a call to another node that never left this one.
Error LeaderNotReached();

/// The error that an answer of another node means. Without an answer the fate is unknown, unless
/// gRPC failed to connect. REQUIRES: !status.ok().
Error ErrorFrom(const grpc::Status& status);

}  // namespace jangada::server::grpc_api
