// The reports of mirroring processes, as the nodes and the command line read them. Pure.
#pragma once

#include <algorithm>
#include <utility>
#include <vector>

#include "jangada/v1/mirror.pb.h"

namespace jangada::diagnosis {

/// A report names so many topics, and so many groups.
inline constexpr int kMostOmissions = 50;

/// A process that turns to another node leaves an older report behind at the first.
inline std::vector<v1::MirrorProcess> LastReports(std::vector<v1::MirrorProcess> reports) {
  std::ranges::sort(reports, {},
                    [](const auto& one) { return std::pair(one.id(), one.silent_ms()); });
  const auto older = std::ranges::unique(reports, {}, &v1::MirrorProcess::id);
  reports.erase(older.begin(), older.end());
  return reports;
}

}  // namespace jangada::diagnosis
