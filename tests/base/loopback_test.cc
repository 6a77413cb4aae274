// Which hosts are loopback. The Python package's tests read the same table.
#include "base/loopback.h"

#include <gtest/gtest.h>

#include <fstream>
#include <set>
#include <string>

namespace jangada {
namespace {

TEST(Loopback, FollowsTheTableOfHosts) {
  std::ifstream table(LOOPBACK_HOSTS);
  std::set<std::string> verdicts;
  for (std::string line; std::getline(table, line);) {
    if (line.empty() || line.starts_with('#')) continue;
    const size_t space = line.find(' ');
    const std::string verdict = line.substr(0, space);
    const std::string host = space == std::string::npos ? "" : line.substr(space + 1);
    EXPECT_EQ(IsLoopbackHost(host), verdict == "yes") << line;
    EXPECT_EQ(IsLoopbackListenHost(host), verdict != "no") << line;
    verdicts.insert(verdict);
  }
  EXPECT_EQ(verdicts, (std::set<std::string>{"listen", "no", "yes"}));
}

TEST(Loopback, AZeroByteDoesNotEndTheHost) {
  for (const std::string start : {"localhost", "127.0.0.1", "127.1", "::1"}) {
    const std::string host = start + '\0' + ".evil.example";
    EXPECT_FALSE(IsLoopbackHost(host)) << start;
    EXPECT_FALSE(IsLoopbackListenHost(host)) << start;
  }
}

}  // namespace
}  // namespace jangada
