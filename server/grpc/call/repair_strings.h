// The last guard of a response. Generated code refuses a whole message if one of its strings is not
// UTF-8, and names that clients chose reach many of them, whole or cut. Pure; any thread.
#pragma once

#include <google/protobuf/message.h>

namespace jangada::server::grpc_api {

/// Puts U+FFFD in place of each byte that is not UTF-8, in all string fields. The messages of
/// log.proto are too frequent for that: convert.h and status_map.h fill them with valid strings.
void RepairStrings(google::protobuf::Message* message);

}  // namespace jangada::server::grpc_api
