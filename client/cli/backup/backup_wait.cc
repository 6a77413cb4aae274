#include "client/cli/backup/backup_wait.h"

#include <iostream>
#include <map>

#include "client/cli/output/exit_code.h"
#include "client/cli/output/sentences.h"
#include "client/cli/stop_signal.h"

namespace jangada::client {
namespace {

constexpr int64_t kUsualWorkingMs = 30 * 60'000;
constexpr int64_t kUsualStandstillMs = 60'000;
constexpr int64_t kLookAtBackupEveryUs = 200'000;

/// Reports each node's problem when it appears or changes.
class ProblemReporter {
 public:
  ProblemReporter(const Output& output, Progress& progress)
      : quiet_(output.json), progress_(progress) {}

  /// Returns the first problem; empty: there is none.
  std::string Report(const v1::DescribeBackupResponse& backup) {
    std::string first;
    for (const v1::NodeBackup& node : backup.nodes()) {
      if (node.problem().empty()) continue;
      const std::string line =
          "node " + std::to_string(node.node()) + ": " + Sentence(node.problem());
      if (first.empty()) first = line;
      if (quiet_ || reported_[node.node()] == line) continue;
      reported_[node.node()] = line;
      progress_.Wipe();
      std::cerr << "jangada: warning: " << line << "\n";
    }
    return first;
  }

 private:
  const bool quiet_;  // with JSON, stderr holds nothing but the error
  Progress& progress_;
  std::map<int32_t, std::string> reported_;
};

}  // namespace

BackupCalls BackupCallsOf(const Context& context) {
  return {.client = context.client,
          .timeout_ms = context.timeout_ms,
          .working_ms = context.timeout_given ? context.timeout_ms : kUsualWorkingMs};
}

Result<v1::DescribeBackupResponse> AwaitBackup(
    const Context& context, const std::string& advice,
    const std::function<Result<BackupStep>(const v1::DescribeBackupResponse&)>& judge) {
  const BackupCalls calls = BackupCallsOf(context);
  const int64_t patience_ms = context.timeout_given ? context.timeout_ms : kUsualStandstillMs;
  const StopSignal stop;
  Progress progress(context.output);
  ProblemReporter problems(context.output, progress);
  int64_t reached = 0;
  int64_t unhindered_us = NowUs();
  do {
    Result<v1::DescribeBackupResponse> backup = calls.Describe();
    std::string obstacle;
    if (backup.ok()) {
      TRY_ASSIGN(const BackupStep step, judge(*backup));
      if (step.done) return backup;
      obstacle = problems.Report(*backup);
      if (obstacle.empty()) obstacle = step.obstacle;
      if (obstacle.empty() && context.timeout_given) obstacle = "no progress within --timeout";
      if (obstacle.empty() || step.reached != reached) unhindered_us = NowUs();
      reached = step.reached;
      if (progress.Due()) progress.Show(step.line);
    } else {
      obstacle = Sentence(backup.error().message);
      if (ExitCodeOf(backup.error().code) != kExitUnavailable) {
        return Error{backup.error().code, obstacle + "; " + advice};
      }
    }
    if ((NowUs() - unhindered_us) / 1000 >= patience_ms) {
      return Error{ErrorCode::kUnavailable, obstacle + "; " + advice};
    }
  } while (stop.WaitFor(kLookAtBackupEveryUs));
  return Error{ErrorCode::kInternal, "stopped waiting; " + advice};
}

}  // namespace jangada::client
