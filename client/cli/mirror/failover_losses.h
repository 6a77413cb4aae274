// What `jangada mirror promote --source-lost` gives up, as far as the standby knows. Blocks.
#pragma once

#include <string>
#include <vector>

#include "client/mirror/target.h"

namespace jangada::client {

/// One list of sentences for each kind of loss, so that many of one kind hide none of another.
std::vector<std::vector<std::string>> FailoverLosses(const mirror::Target& target,
                                                     const v1::DescribeMirrorsResponse& mirrors);

}  // namespace jangada::client
