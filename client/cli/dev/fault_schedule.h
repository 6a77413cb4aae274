// FaultSchedule: the order of faults. Each round has every chosen kind once, shuffled by the seed
// alone, so that neither timing nor the order of the names changes it. Pure.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <string>
#include <vector>

#include "base/check.h"
#include "base/random.h"

namespace jangada::client::dev {

enum class FaultKind : uint8_t { kKill, kPause, kRolling, kKillAll, kCut };
inline constexpr std::array kFaultNames = {"kill", "pause", "rolling", "kill-all", "cut"};

inline std::string FaultName(FaultKind kind) { return kFaultNames[static_cast<size_t>(kind)]; }

struct Fault {
  FaultKind kind;
  uint64_t victim;  // a random number, which picks among the leaders
};

class FaultSchedule {
 public:
  /// `names`: of kFaultNames, or "all".
  FaultSchedule(const std::vector<std::string>& names, uint64_t seed) : seed_(seed), random_(seed) {
    for (size_t i = 0; i < kFaultNames.size(); ++i) {
      const auto selects = [i](const auto& name) {
        return name == "all" || name == kFaultNames[i];
      };
      if (std::ranges::any_of(names, selects)) kinds_.push_back(static_cast<FaultKind>(i));
    }
  }

  /// REQUIRES: a kind was chosen.
  Fault Next() {
    CHECK(!kinds_.empty());
    if (round_.empty()) round_ = kinds_;
    const FaultKind kind = round_[random_.Below(round_.size())];
    std::erase(round_, kind);
    return {kind, random_.Next()};
  }

  bool is_between_rounds() const { return round_.empty(); }
  const std::vector<FaultKind>& kinds() const { return kinds_; }
  uint64_t seed() const { return seed_; }

 private:
  uint64_t seed_;
  Random random_;
  std::vector<FaultKind> kinds_;
  std::vector<FaultKind> round_;  // what is left of it
};

}  // namespace jangada::client::dev
