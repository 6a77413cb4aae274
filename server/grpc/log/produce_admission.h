// What every unary call that appends records passes first: its caller's quota, and the node's bound
// on unanswered bytes. Any thread.
#pragma once

#include <cstddef>
#include <cstdint>

#include "base/callback.h"
#include "server/grpc/call/unary_call.h"

namespace jangada::server::grpc_api {

/// Ends the call with kThrottled, or runs `append` with the time for which the quota held it.
/// `append` must give `bytes` back to ServiceContext::produce_bytes.
void AdmitProduce(UnaryCall* call, size_t bytes, Callback<int32_t> append);

}  // namespace jangada::server::grpc_api
