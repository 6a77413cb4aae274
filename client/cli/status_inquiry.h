// How `jangada status` gets its answer: it asks every node that it can learn of, and has the one
// that sees most of the cluster name the causes. Where that node runs the first release, or none
// answers, the same rules are applied here. Blocks; one thread.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "jangada/v1/status.pb.h"

namespace jangada::client {

/// Never fails: a silence is a cause, too. A node that hangs costs a fifth of `timeout_ms`.
v1::GetStatusResponse InquireStatus(const std::vector<std::string>& bootstrap, int64_t timeout_ms);

}  // namespace jangada::client
