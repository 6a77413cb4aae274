// The plan of a restore as JSON, with the field names of backup.proto, and its file.
#pragma once

#include <string>

#include "base/result.h"
#include "jangada/v1/backup.pb.h"

namespace jangada::client {

std::string RestorePlanJson(const v1::RestorePlan& plan);
Status WriteRestorePlan(const v1::RestorePlan& plan, const std::string& path);
/// Takes the file as any editor or shell saves it.
Result<v1::RestorePlan> ReadRestorePlan(const std::string& path);

}  // namespace jangada::client
