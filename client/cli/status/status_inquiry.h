// How `jangada status` gets its answer: it asks every node that it can learn of, and has the one
// that sees most of the cluster name the causes. Where that node runs the first release, or none
// answers, the same rules are applied here. Blocks; one thread.
#pragma once

#include <cstdint>

#include "jangada/client.h"
#include "jangada/v1/status.pb.h"

namespace jangada::client {

/// Fails only where all nodes that answer turn the client away: a silence is a cause, too.
/// A node that hangs costs a fifth of `timeout_ms`.
Result<v1::GetStatusResponse> InquireStatus(Client& client, int64_t timeout_ms);

}  // namespace jangada::client
