// Compares the plan of `jangada recover` with the cluster's backup, which may be ahead of the
// replicas that are left.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/result.h"
#include "client/admin/recovery.h"

namespace jangada::client {

struct BackupFindings {
  v1::BackupComparison comparison;
  std::vector<std::string> revoked_access;  // see v1::RestorePlan
};

/// Has the nodes that are left read the bucket. If none can, the answer says why: the bucket must
/// not block a recovery. nullopt: there is nothing to compare. Blocks.
std::optional<BackupFindings> CompareWithBackup(RecoveryCalls& calls, const v1::RecoveryPlan& plan,
                                                const std::vector<v1::SurveyResponse>& surveys,
                                                int64_t timeout_ms);

/// The offsets that `backup` holds and `plan` gives up, or may keep other records at. Pure.
std::vector<v1::BackupComparison::Range> OnlyInBackup(
    const v1::RecoveryPlan& plan, const std::vector<v1::SurveyResponse>& surveys,
    const v1::RestorePlan& backup);

/// What a plan says of the backup; empty if it has no comparison. Pure.
std::string BackupComparisonText(const v1::RecoveryPlan& plan, bool color);

/// What a plan says of users and ACLs; empty if the controller's log lacks nothing. Pure.
std::string RevivedAccessText(const v1::RecoveryPlan& plan,
                              const std::vector<std::string>& revoked_access);

/// kFailedPrecondition: the plan gives up records that the backup holds. Pure.
Status CheckKeepsBackedUpRecords(const v1::RecoveryPlan& plan);

}  // namespace jangada::client
