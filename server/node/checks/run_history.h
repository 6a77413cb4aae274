// RunHistory: how the last runs of a node ended. A run writes itself down when it begins, and again
// when it ends in order or for a reason. A run that never did was killed, and the machine's boot id
// and the control group's count tell by what. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/troubles.h"

namespace jangada::server {

class RunHistory {
 public:
  struct Run {
    int64_t began_ms = 0;  // since 1970
    std::string boot_id;
    int64_t killed_for_memory = 0;  // of its control group, when it began
    std::string end = {};           // "had been killed"; empty: it runs, or did not say
  };

  static constexpr size_t kKeptRuns = 8;
  /// So many ends that nobody asked for, in a row and within the window, are a fault.
  static constexpr size_t kManyEnds = 3;
  static constexpr int64_t kWindowMs = 1'800'000;

  /// `saved`: what Encode or one of the next two gave; anything else counts as no history.
  RunHistory(std::string_view saved, Run present);

  std::string Encode() const { return EncodeWith(""); }
  std::string EncodeStopped() const;
  std::string EncodeFailed(const std::string& reason) const;

  /// Follows "node 2 "; empty: there was no run before, or it is not known.
  std::string last_end() const { return past_.empty() ? "" : past_.back().end; }
  /// Until the present run has lasted twice as long as those did, and a minute.
  std::optional<troubles::Report> KeepsEnding(int64_t uptime_ms) const;

 private:
  std::string EncodeWith(const std::string& end) const;

  std::vector<Run> past_;  // the oldest first
  const Run present_;
};

}  // namespace jangada::server
