#include "client/cli/output/compaction_report.h"

#include <algorithm>

#include "client/cli/context.h"
#include "client/cli/output/sentences.h"
#include "client/cli/output/table.h"
#include "client/cli/parser/values.h"

namespace jangada::client {
namespace {

constexpr int32_t kAllPermille = 1000;

/// Whether a member that answers has yet to clean up to the clean point.
bool IsBeingCleaned(const CompactionState& state) {
  return state.cleaned_on_leader < state.clean_point ||
         state.waiting_for.size() > state.absent.size();
}

Table::Cell StateCell(const CompactionState& state) {
  if (!state.failure.empty()) {
    return {"failed on node " + std::to_string(state.failed_node) + ": " + Sentence(state.failure),
            Tone::kBad};
  }
  if (IsBeingCleaned(state))
    return "running, " + std::to_string(state.progress_permille / 10) + "%";
  if (state.absent.empty()) return "idle";
  return {"waits for node " + JoinNumbers(state.absent), Tone::kWarning};
}

}  // namespace

std::string CompactionTable(const std::vector<PartitionStateView>& partitions, bool color) {
  Table table(
      {"PARTITION", "SIZE", "DIRTY", "CLEANED-TO", "LAST-PASS", "TOOK", "REMOVED", "COMPACTION"});
  for (const PartitionStateView& partition : partitions) {
    if (!partition.compaction) continue;
    const CompactionState& state = *partition.compaction;
    const auto of_pass = [&state](const std::string& text) {
      return state.last_pass_ms > 0 ? text : std::string();
    };
    table.Add({partition.where.partition, BytesText(state.log_bytes), BytesText(state.dirty_bytes),
               state.cleaned_on_leader, of_pass(TimeText(state.last_pass_ms)),
               of_pass(DurationText(state.last_pass_duration_ms)),
               of_pass(std::to_string(state.last_pass_removed_records)), StateCell(state)});
  }
  return table.rows() == 0 ? "" : "\n" + table.ToString(color);
}

Result<CompactionProgress> ProgressTowards(const std::map<int32_t, int64_t>& clean_points,
                                           const std::vector<PartitionStateView>& partitions) {
  CompactionProgress progress;
  double done_bytes = 0;
  double all_bytes = 0;
  for (const PartitionStateView& partition : partitions) {
    const auto wanted = clean_points.find(partition.where.partition);
    if (wanted == clean_points.end()) continue;
    if (!partition.from_leader) {
      if (!progress.leaderless) progress.leaderless = partition.where;
      continue;
    }
    if (!partition.compaction) {
      return Error{
          ErrorCode::kFailedPrecondition,
          "the cleanup.policy of " + partition.where.topic +
              " no longer includes compact; the nodes still finish the passes that were due"};
    }
    const CompactionState& state = *partition.compaction;
    // Under load the clean point moves on, so that some member is always on its way.
    const bool done_everywhere = state.cleaned_everywhere >= wanted->second;
    if (!done_everywhere && !state.failure.empty()) {
      return Error{ErrorCode::kFailedPrecondition,
                   "node " + std::to_string(state.failed_node) + " failed to compact " +
                       Shown(partition.where) + ": " + Sentence(state.failure) +
                       "; it tries again, and `jangada status` tells how that goes"};
    }
    const bool done =
        done_everywhere || (state.clean_point >= wanted->second && !IsBeingCleaned(state));
    if (done) ++progress.partitions_done;
    if (!done_everywhere) progress.absent.insert(state.absent.begin(), state.absent.end());
    const auto bytes = static_cast<double>(std::max<int64_t>(state.log_bytes, 1));
    all_bytes += bytes;
    done_bytes += done ? bytes : bytes * state.progress_permille / kAllPermille;
  }
  if (all_bytes > 0)
    progress.permille = static_cast<int32_t>(done_bytes / all_bytes * kAllPermille);
  return progress;
}

}  // namespace jangada::client
