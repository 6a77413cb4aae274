// The one rule by which status calls something slow. A measure is compared with the same measure of
// its peers and with its own past. Failing one comparison is a notice: a node in a far zone differs
// from its peers, and a busy one from its past. Failing both is a warning. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "jangada/v1/status.pb.h"
#include "server/diagnosis/trend.h"

namespace jangada::diagnosis {

/// In the unit of the measure.
struct Tolerance {
  int64_t harmless = 0;  // less is never reported
  int64_t doubtful = 0;  // less is not reported for its past alone: load raises all peers together
  int64_t harmful = 0;   // so much is a warning in any case
};

struct Deviation {
  v1::Cause::Severity severity = v1::Cause::NOTICE;
  int64_t recent = 0;
  std::optional<int64_t> of_peers = {};  // if they are much better
  std::optional<int64_t> usual = {};     // if that is
  int64_t for_ms = -1;
};

/// Those of `trends` that deviate. Each is compared with the lower quartile of the others.
template <class Key>
std::map<Key, Deviation> FindDeviations(const std::map<Key, const v1::NodeReport::Trend*>& trends,
                                        const Tolerance& tolerance) {
  constexpr int64_t kTimes = 8;
  std::map<Key, Deviation> found;
  for (const auto& [key, trend] : trends) {
    const int64_t recent = trend->recent();
    if (recent < tolerance.harmless) continue;
    std::vector<int64_t> others;
    for (const auto& [other_key, other] : trends) {
      if (other_key != key) others.push_back(other->recent());
    }
    Deviation deviation{.recent = recent, .for_ms = trend->raised_for_ms()};
    const int64_t of_peers = others.empty() ? recent : Percentile(std::move(others), 25);
    if (recent > kTimes * of_peers) deviation.of_peers = of_peers;
    if (recent > kTimes * trend->usual()) deviation.usual = trend->usual();
    if (recent >= tolerance.harmful || (deviation.of_peers && deviation.usual)) {
      deviation.severity = v1::Cause::WARNING;
    } else if (!deviation.of_peers && !(deviation.usual && recent >= tolerance.doubtful)) {
      continue;
    }
    found[key] = deviation;
  }
  return found;
}

}  // namespace jangada::diagnosis
