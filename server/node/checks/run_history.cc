#include "server/node/checks/run_history.h"

#include <algorithm>
#include <utility>

#include "base/coding.h"
#include "base/cut_text.h"
#include "server/diagnosis/run_ends.h"

namespace jangada::server {
namespace {

constexpr size_t kMaxReasonBytes = 300;
constexpr int64_t kMinuteMs = 60'000;

std::string SilentEnd(const RunHistory::Run& run, const RunHistory::Run& next) {
  if (run.boot_id != next.boot_id) return "had ended with its machine";
  if (next.killed_for_memory > run.killed_for_memory) return "had been killed for lack of memory";
  return "had been killed, or had crashed";
}

}  // namespace

RunHistory::RunHistory(std::string_view saved, Run present) : present_(std::move(present)) {
  ByteReader in(saved);
  while (in.ok() && !in.AtEnd()) {
    Run& run = past_.emplace_back();
    run.began_ms = in.Big<int64_t>();
    run.boot_id = in.Sized();
    run.killed_for_memory = in.Big<int64_t>();
    run.end = in.Sized();
  }
  if (!in.ok()) past_.clear();
  if (past_.size() > kKeptRuns) past_.erase(past_.begin(), past_.end() - kKeptRuns);
  if (!past_.empty() && past_.back().end.empty())
    past_.back().end = SilentEnd(past_.back(), present_);
}

std::string RunHistory::EncodeStopped() const { return EncodeWith(diagnosis::kWasStopped); }

std::string RunHistory::EncodeFailed(const std::string& reason) const {
  return EncodeWith("had ended itself (" + CutText(reason, kMaxReasonBytes) + ")");
}

std::string RunHistory::EncodeWith(const std::string& end) const {
  std::vector<Run> runs = past_;
  runs.emplace_back(present_).end = end;
  std::string bytes;
  for (const Run& run : runs) {
    AppendBig(&bytes, run.began_ms);
    AppendSized(&bytes, run.boot_id);
    AppendBig(&bytes, run.killed_for_memory);
    AppendSized(&bytes, run.end);
  }
  return bytes;
}

std::optional<troubles::Report> RunHistory::KeepsEnding(int64_t uptime_ms) const {
  size_t ends = 0;
  int64_t longest_ms = 0;
  int64_t next_ms = present_.began_ms;
  for (auto run = past_.rbegin(); run != past_.rend(); ++run) {
    // The run in which the trouble began may have lasted for years.
    if (run->end == diagnosis::kWasStopped || present_.began_ms - next_ms > kWindowMs) break;
    ++ends;
    const int64_t lasted_ms = std::exchange(next_ms, run->began_ms) - run->began_ms;
    if (lasted_ms <= kWindowMs) longest_ms = std::max(longest_ms, lasted_ms);
  }
  if (ends < kManyEnds || uptime_ms > std::max(2 * longest_ms, kMinuteMs)) return std::nullopt;
  return troubles::Report{.kind = "node_keeps_ending",
                          .what = "been in a crash loop",
                          .impact = "it has ended " + std::to_string(ends) +
                                    " times in a row, and the last time it " + last_end(),
                          .next = "read its log and the kernel's before those times"};
}

}  // namespace jangada::server
