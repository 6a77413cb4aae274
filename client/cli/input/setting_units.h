// Settings of topics and options of the cluster as people write them, with units (7d, 1GiB), turned
// into the plain numbers that nodes take. The end of a key says its unit. Pure.
#pragma once

#include <map>
#include <string>

#include "base/result.h"

namespace jangada::client {

using Settings = std::map<std::string, std::string>;

/// Plain numbers and words stay as they are, for the node to judge. kInvalidArgument: a number has
/// a unit that does not fit its key.
Result<Settings> WithoutUnits(Settings settings);

}  // namespace jangada::client
