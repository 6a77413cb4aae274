// How the commands of the backup wait: for a long call, and for work that the nodes do by
// themselves. Both show a line of progress. Blocks; one thread.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <future>
#include <string>

#include "client/admin/backup.h"
#include "client/cli/context.h"
#include "client/cli/parser/values.h"

namespace jangada::client {

/// A node may work on a call for half an hour, unless --timeout says otherwise.
BackupCalls BackupCallsOf(const Context& context);

/// Returns what `call` returns, and meanwhile shows for how long it has been `doing` that.
template <class Call>
auto WhileShowing(const Context& context, const std::string& doing, const Call& call) {
  auto answer = std::async(std::launch::async, call);
  const int64_t began_us = NowUs();
  Progress progress(context.output);
  while (answer.wait_for(std::chrono::seconds(1)) != std::future_status::ready) {
    progress.Show(doing + ": " + DurationText((NowUs() - began_us) / 1'000'000 * 1000));
  }
  return answer.get();
}

struct BackupStep {
  bool done = false;
  int64_t reached = 0;        // changes whenever the work gets on
  std::string line = {};      // of progress
  std::string obstacle = {};  // besides the nodes' problems
};

/// Asks for the backup's state until `judge` finds the work done or fails, and returns that state.
/// Each problem of a node is reported once on stderr. kUnavailable, with `advice`: a problem has
/// held the work up for a minute, or the work has not got on within --timeout.
Result<v1::DescribeBackupResponse> AwaitBackup(
    const Context& context, const std::string& advice,
    const std::function<Result<BackupStep>(const v1::DescribeBackupResponse&)>& judge);

}  // namespace jangada::client
