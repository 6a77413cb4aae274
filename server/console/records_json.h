// The records of a fetch in Protobuf's JSON mapping. Protobuf's own printer builds a tree of every
// field to print the default values, which costs several times the rest of the call. Pure.
#pragma once

#include <string>

#include "jangada/v1/log.pb.h"

namespace jangada::server::console {

/// The elements of the list `records`, without its brackets, as compat::JsonWithAllFields has them.
std::string RecordsJson(const v1::FetchResponse& response);

}  // namespace jangada::server::console
