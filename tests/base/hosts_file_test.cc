// Which hosts a channel finds without a name server.
#include "base/hosts_file.h"

#include <gtest/gtest.h>

namespace jangada {
namespace {

TEST(HostsFile, ALineListsItsNameAndItsAliasesInAnyCase) {
  for (const char* name : {"log1.example", "LOG1.Example", "log1"}) {
    EXPECT_TRUE(ListsHost(" 10.0.0.1\tlog1.example  log1# the first\r", name)) << name;
  }
}

TEST(HostsFile, NeitherTheAddressNorACommentNorAPartIsAName) {
  for (const char* name : {"10.0.0.1", "log2", "log1", "example", ""}) {
    EXPECT_FALSE(ListsHost("10.0.0.1 log1.example # log2", name)) << name;
  }
  EXPECT_FALSE(ListsHost("# 10.0.0.2 log2", "log2"));
  EXPECT_FALSE(ListsHost("", "log2"));
}

TEST(HostsFile, ANameThatIsNotListedWaitsForASlowNameServer) {
  EXPECT_EQ(LookupTimeoutMs("not-listed.invalid:7092"), kUsualLookupMs);
  EXPECT_EQ(LookupTimeoutMs("no address"), kUsualLookupMs);
}

}  // namespace
}  // namespace jangada
