// Before a plan of `jangada recover` relies on a copy, the copy is read from its disk.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "base/result.h"
#include "client/admin/recovery.h"
#include "client/cli/recover/recover_survey.h"
#include "client/cli/stop_signal.h"

namespace jangada::client {

/// Has every copy read of each group that `draft` continues, and answers the surveys once the nodes
/// have repaired from each other what they can. `show` gets lines of progress.
Result<std::vector<v1::SurveyResponse>> CheckCopies(
    RecoveryCalls* calls, Surveyor* surveyor, const v1::RecoveryPlan& draft,
    const std::vector<v1::SurveyResponse>& surveys, const StopSignal& stop,
    const std::function<void(const std::string&)>& show);

}  // namespace jangada::client
