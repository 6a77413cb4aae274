// How `jangada status` gets its answer: it asks every node that it can learn of, and has the one
// that sees most of the cluster name the causes. Where that node cannot, or none answers, the same
// rules are applied here. Blocks; one thread.
#pragma once

#include <cstdint>
#include <optional>

#include "jangada/client.h"
#include "jangada/v1/backup.pb.h"
#include "jangada/v1/status.pb.h"

namespace jangada::client {

struct InquiredStatus {
  v1::GetStatusResponse causes;
  /// None: the cluster has no bucket, or the node did not answer in time.
  std::optional<v1::DescribeBackupResponse> backup = {};
};

/// Fails only where all nodes that answer turn the client away: a silence is a cause, too.
/// A node that hangs costs a fifth of `timeout_ms`.
Result<InquiredStatus> InquireStatus(Client& client, int64_t timeout_ms);

}  // namespace jangada::client
