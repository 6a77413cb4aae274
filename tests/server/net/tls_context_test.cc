// Which subjects pass for a node's. tests/integration/tls_*_test.py test the rest on real nodes.
#include "server/net/tls_context.h"

#include <gtest/gtest.h>

namespace jangada::server {
namespace {

TEST(MatchesSubjectTest, AStarStandsForTextWithinOneAttribute) {
  EXPECT_TRUE(MatchesSubject("CN=*,OU=nodes", "CN=one,OU=nodes"));
  EXPECT_TRUE(MatchesSubject("CN=*,OU=nodes", R"(CN=a\,b,OU=nodes)"));
  EXPECT_TRUE(MatchesSubject("CN=log-*.test,O=*", "CN=log-1.test.test,O=x"));
  for (const char* other :
       {"", "CN=one", "CN=one,OU=nodes2", "CN=one,OU=nodes,O=x", "CN=one,OU=apps,OU=nodes",
        "CN=one+O=x,OU=nodes", R"(CN=one\,OU=nodes)", R"(CN=\)"}) {
    EXPECT_FALSE(MatchesSubject("CN=*,OU=nodes", other)) << other;
  }
  EXPECT_FALSE(MatchesSubject("CN=*", "CN=one,OU=nodes"));
}

}  // namespace
}  // namespace jangada::server
