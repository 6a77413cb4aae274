// A recovery plan as a file: JSON that a person can read and `jangada recover --apply` takes.
#pragma once

#include <string>

#include "base/result.h"
#include "jangada/v1/recovery.pb.h"

namespace jangada::client {

/// Whole lines; numbers as numbers.
std::string PlanText(const v1::RecoveryPlan& plan);
/// kInvalidArgument or kUnsupportedVersion; `name` is the file's, for the sentence.
Result<v1::RecoveryPlan> ParsePlan(const std::string& text, const std::string& name);

/// kIoError. An older file of the name is replaced.
Status WritePlan(const v1::RecoveryPlan& plan, const std::string& path);
Result<v1::RecoveryPlan> ReadPlan(const std::string& path);

}  // namespace jangada::client
