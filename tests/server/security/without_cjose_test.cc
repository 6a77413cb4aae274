// In place of verifier_test.cc in a build without cjose.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "server/security/oidc/signature_key.h"

namespace jangada::server::security::oidc {
namespace {

TEST(WithoutCjoseTest, TheRefusalNamesTheOptionAndTheLibrary) {
  const Status support = CheckSignatureSupport();
  ASSERT_FALSE(support.ok());
  EXPECT_THAT(support.error().message, testing::ContainsRegex("^oidc.issuer: .* without cjose"));
}

TEST(WithoutCjoseTest, TokensAreVerified) { GTEST_SKIP() << "this build lacks cjose"; }

}  // namespace
}  // namespace jangada::server::security::oidc
