// The plan of a restore for people: what comes back, and what is lost. Pure.
#pragma once

#include <string>

#include "jangada/v1/backup.pb.h"

namespace jangada::client {

/// `saved_as`: the plan's file; empty: it has none.
std::string RestorePlanText(const v1::RestorePlan& plan, const std::string& saved_as, bool color);

}  // namespace jangada::client
