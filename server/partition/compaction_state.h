// CompactionState: how far the replicas of a partition have agreed to clean it. A part of
// PartitionState, and as that a pure function of committed entries.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "server/replication/state_machine.h"

namespace jangada::server {

/// A leader raises the clean points; 0 leaves one as it is.
struct CompactCommand {
  int64_t clean_point = 0;
  int64_t cleaned_everywhere = 0;
  int64_t date_ms = 0;  // of cleaned_everywhere
  int64_t delete_horizon = 0;
  friend bool operator==(const CompactCommand&, const CompactCommand&) = default;
  static void Fields(auto& m, auto& v) {
    v(m.clean_point), v(m.cleaned_everywhere), v(m.date_ms), v(m.delete_horizon);
  }
};

class CompactionState {
 public:
  /// Beyond it two steps become one, which only delays the horizon.
  static constexpr size_t kMaxSteps = 32;

  void Apply(const CompactCommand& command, int64_t high_watermark);

  CleanPoints points() const {
    return {.clean_point = clean_point_,
            .cleaned_everywhere = steps_.empty() ? delete_horizon_ : steps_.back().offset,
            .delete_horizon = delete_horizon_};
  }
  /// The offset below which every member had cleaned by that date; at least the delete horizon.
  int64_t CleanedEverywhereBy(int64_t date_ms) const;

  friend bool operator==(const CompactionState&, const CompactionState&) = default;
  static void Fields(auto& m, auto& v) { v(m.clean_point_), v(m.delete_horizon_), v(m.steps_); }

 private:
  struct Step {
    int64_t offset = 0;
    int64_t date_ms = 0;
    friend bool operator==(const Step&, const Step&) = default;
    static void Fields(auto& m, auto& v) { v(m.offset), v(m.date_ms); }
  };

  void AddStep(Step step);

  int64_t clean_point_ = 0;
  int64_t delete_horizon_ = 0;
  // Of "cleaned everywhere", above the horizon. Offsets ascend, and dates never go back.
  std::vector<Step> steps_;
};

}  // namespace jangada::server
