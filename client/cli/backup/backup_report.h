// The state of the backup and the result of its verification, for people and as JSON. Pure.
#pragma once

#include <cstdint>
#include <string>

#include "client/cli/output/json_values.h"
#include "jangada/v1/backup.pb.h"

namespace jangada::client {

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
