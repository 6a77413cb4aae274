// What the gRPC API says of errors of consumer groups. Pure; any thread.
#pragma once

#include <cstdint>
#include <string>

#include "base/result.h"
#include "server/broker/group_broker.h"

namespace jangada::server::grpc_api {

/// The longest that one question to a group's coordinator waits for stable offsets.
inline constexpr int64_t kStableOffsetsWaitUs = 1'000'000;

/// REQUIRES: error is not kNone. `group`: for the sentence.
Error ErrorOf(GroupError error, const std::string& group);

/// An open transaction may yet replace one of the offsets.
bool IsUnstable(const FetchedOffsets& fetched);

}  // namespace jangada::server::grpc_api
