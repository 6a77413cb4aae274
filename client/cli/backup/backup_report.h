// The state of the backup and the result of its verification, for people and as JSON. Pure.
#pragma once

#include <cstdint>
#include <string>

#include "client/cli/output/json_values.h"
#include "jangada/v1/backup.pb.h"

namespace jangada::client {

/// What a cluster cannot check while it writes nothing to the bucket.
inline constexpr const char* kUnprobed =
    "whether a restore could take the backup over, which needs the right to write and conditional "
    "PUT; `jangada bucket verify` at the backup's owner checks that";

/// One line without its end: how old the backup is, and what the bucket holds.
std::string BackupLine(const v1::DescribeBackupResponse& backup);
json::Json BackupSummaryJson(const v1::DescribeBackupResponse& backup);

/// With a row for each node.
std::string BackupText(const v1::DescribeBackupResponse& backup, bool color);
json::Json BackupJson(const v1::DescribeBackupResponse& backup);

std::string VerificationText(const v1::Verification& verification, bool quick, bool color);
json::Json VerificationJson(const v1::Verification& verification);

/// A label and its value as one line, in two columns.
std::string LabelledLine(const std::string& label, const std::string& value);

}  // namespace jangada::client
