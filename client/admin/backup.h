// The calls of the service Backup (backup.proto), at any node. Blocks; one thread at a time.
#pragma once

#include <cstdint>
#include <string>

#include "base/result.h"
#include "jangada/client.h"
#include "jangada/v1/backup.pb.h"

namespace jangada::client {

/// Errors: the service's.
struct BackupCalls {
  Result<v1::DescribeBackupResponse> Describe() const;
  Result<v1::RestorePlan> PlanRestore(const v1::PlanRestoreRequest& request) const;
  Status ApplyRestore(const v1::ApplyRestoreRequest& request) const;
  /// Answers the new generation.
  Result<uint32_t> TakeOver(const v1::TakeOverBackupRequest& request) const;
  /// Answers the date of the order.
  Result<int64_t> Erase() const;

  /// The address of a node that answers. A verification is known only to the node that runs it.
  Result<std::string> FindVerifier() const;
  Result<v1::Verification> Verify(const std::string& address,
                                  const v1::VerifyBackupRequest& request) const;

  Client& client;
  int64_t timeout_ms = 0;  // for finding a node that takes a call
  int64_t working_ms = 0;  // for that node's work on a plan, a restore or a take-over
};

}  // namespace jangada::client
