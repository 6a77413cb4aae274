#include "base/exit_guard.h"

#include <gtest/gtest.h>

#include <cstdio>
#include <cstdlib>

namespace jangada::log {
namespace {

void WriteLate() {
  ExitGuard::Get().Run([] { std::_Exit(1); });
}

[[noreturn]] void WriteAndExit() {
  std::atexit(WriteLate);  // registered before the guard's handler, so it runs after it
  ExitGuard::Get().Run([] { std::fputs("written", stderr); });
  std::exit(0);
}

TEST(ExitGuardDeathTest, WritesUntilTheProcessExits) {
  GTEST_FLAG_SET(death_test_style, "threadsafe");
  EXPECT_EXIT(WriteAndExit(), ::testing::ExitedWithCode(0), "written");
}

}  // namespace
}  // namespace jangada::log
