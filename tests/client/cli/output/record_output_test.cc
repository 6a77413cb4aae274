// How a consumer ends when a signal and the end of its reader come together, as after Ctrl-C.
#include "client/cli/output/record_output.h"

#include <gtest/gtest.h>
#include <unistd.h>

#include <array>
#include <csignal>

#include "base/check.h"
#include "client/cli/stop_signal.h"

namespace jangada::client {
namespace {

/// Exits with the number of checks that have failed, unless a signal ends it first.
[[noreturn]] void LoseReaderAndExit(bool is_signal_first) {
  (void)std::signal(SIGPIPE, SIG_DFL);
  std::array<int, 2> ends{};
  CHECK_EQ(pipe(ends.data()), 0);
  CHECK_EQ(dup2(ends[1], STDOUT_FILENO), STDOUT_FILENO);
  int failed_checks = 0;
  {
    const StopSignal stop;
    const Output output;
    RecordOutput out(output);
    CHECK(out.Write("a record\n").ok());
    close(ends[0]);
    if (is_signal_first) (void)std::raise(SIGINT);
    out.Refresh();
    if (!out.CheckReader().ok()) ++failed_checks;
    if (!is_signal_first) (void)std::raise(SIGINT);
  }
  _exit(failed_checks);
}

TEST(RecordOutput, AReaderMayEndAfterASignal) {
  GTEST_FLAG_SET(death_test_style, "threadsafe");
  EXPECT_EXIT(LoseReaderAndExit(/*is_signal_first=*/true), testing::ExitedWithCode(0), "");
}

TEST(RecordOutput, AReaderThatEndsJustBeforeASignalStillCausesSigpipe) {
  GTEST_FLAG_SET(death_test_style, "threadsafe");
  EXPECT_EXIT(LoseReaderAndExit(/*is_signal_first=*/false), testing::KilledBySignal(SIGPIPE), "");
}

}  // namespace
}  // namespace jangada::client
