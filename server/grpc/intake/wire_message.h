// Messages as gRPC carries them. Protobuf makes an object of some hundred bytes for a field of two,
// so a request is weighed before it is parsed, and one that would grow beyond a small multiple of
// its size is refused. Many small plain records are no such request: they stay packed, and are read
// one at a time. Pure; any thread.
#pragma once

#include <google/protobuf/message.h>
#include <grpcpp/support/byte_buffer.h>

#include <cstddef>
#include <functional>

#include "base/result.h"
#include "jangada/v1/log.pb.h"

namespace jangada::server::grpc_api {

/// What the fields of a request may take in memory, beside their bytes: some 150,000 fields.
inline constexpr size_t kMaxFieldOverheadBytes = 24 << 20;

/// About the memory that `message` takes afterwards. `wire` is emptied. kInvalidArgument: it is no
/// such message, or has too many fields.
Result<size_t> ParseRequest(grpc::ByteBuffer& wire, google::protobuf::Message* message,
                            size_t max_overhead_bytes = kMaxFieldOverheadBytes);

grpc::ByteBuffer ToWire(const google::protobuf::Message& message);

// The plain records of a request that ParseRequest has made, packed or not.

bool HasPlainRecords(const v1::ProduceRequest& request);
/// Ends at the first error.
Status ForEachPlainRecord(const v1::ProduceRequest& request,
                          const std::function<Status(const v1::Record&)>& visit);

}  // namespace jangada::server::grpc_api
