// The controller's read barrier as it travels between nodes: a PeerCall without a payload, and its
// answer (proto/jangada/v1/controller_calls.proto). Pure; any thread.
#pragma once

#include <string_view>

#include "base/bytes.h"
#include "base/result.h"
#include "server/controller/requests.h"

namespace jangada::server {

inline constexpr const char* kReadBarrierMethod = "controller.read_barrier";

/// Only the version travels; a refusal becomes the error of the call.
Result<Bytes> EncodeBarrierAnswer(const request::Answer& answer);
/// kInvalidArgument for bytes that name no version.
Result<request::Answer> DecodeBarrierAnswer(std::string_view bytes);

}  // namespace jangada::server
