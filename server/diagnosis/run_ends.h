// The one value of NodeReport.last_end that the diagnosis reads.
#pragma once

namespace jangada::diagnosis {

/// An operator ended the run.
inline constexpr char kWasStopped[] = "had been stopped";

}  // namespace jangada::diagnosis
