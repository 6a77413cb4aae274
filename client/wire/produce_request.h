// A request of a produce stream as gRPC's buffer, whose last slice shares the memory of the batch.
// Protobuf would copy the batch twice: into the message, and out of it. Any thread.
#pragma once

#include <grpcpp/support/byte_buffer.h>

#include <cstdint>
#include <string>

#include "base/bytes.h"
#include "jangada/v1/log.pb.h"

namespace jangada::client {

/// A ProduceStreamRequest. REQUIRES: `produce` has no batch.
grpc::ByteBuffer EncodeStreamRequest(int64_t number, const v1::ProduceRequest& produce,
                                     const Bytes& batch);
/// One that only renews the stream's token.
grpc::ByteBuffer EncodeStreamToken(const std::string& token);

}  // namespace jangada::client
