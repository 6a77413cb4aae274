// How the mirror reads Kafka's client properties, and logs in.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "client/mirror/source/options.h"
#include "client/mirror/source/scram.h"

namespace jangada::client::mirror {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;

TEST(SourceOptions, AreReadAsJavaReadsThem) {
  const SourceOptions options =
      SourceOptionsFrom(
          ParseProperties("# a comment\n! another\n"
                          "bootstrap.servers : SASL_PLAINTEXT://a:1, \\\n    [::1]:2 \n"
                          "security.protocol sasl_plaintext\nsasl.mechanism=SCRAM-SHA-256\n"
                          "sasl.jaas.config=x.ScramLoginModule required \\\n"
                          "  username='m\\u00e9' password=\"a b;\\\\\"c\";"))
          .value();
  ASSERT_EQ(options.bootstrap.size(), 2);
  EXPECT_EQ(options.bootstrap[1].port, 2);
  EXPECT_EQ(options.user, "mé");
  EXPECT_EQ(options.password, "a b;\"c");
  EXPECT_EQ(options.tls, nullptr);
}

TEST(SourceOptions, ABackslashIsNoEscapeInTheKeysOfLibrdkafka) {
  EXPECT_EQ(
      ParseProperties("ssl.key.password=a\\tb\nsasl.password=c\\nd\\\nsasl.username=corp\\tom"),
      (Properties{{"ssl.key.password", "a\\tb"},
                  {"sasl.password", "c\\nd\\"},
                  {"sasl.username", "corp\\tom"}}));
  EXPECT_EQ(ParseProperties("ssl.key.password=a\\tb").at("ssl.key.password"), "a\tb");
}

TEST(SourceOptions, AMistakeIsNamedWithoutAnySecret) {
  for (const auto& [lines, named] : {
           std::pair{"bootstrap.servers=a:1,\\\nsasl.password=hunter2", "bootstrap.servers"},
           {"security.protocol=SASL_PLAINTEXT\nsasl.mechanism=GSSAPI", "sasl.mechanism"},
           {"security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN", "the user"},
           {"security.protocol=hunter2", "security.protocol"},
           {"security.protocol=SSL\nssl.keystore.key=hunter2", "ssl."},
           {"config.providers=file", "config.providers"},
       }) {
    const Result<SourceOptions> options = SourceOptionsFrom(
        ParseProperties(std::string("bootstrap.servers=a:1\nsasl.password=hunter2\n") + lines));
    ASSERT_FALSE(options.ok()) << lines;
    EXPECT_THAT(options.error().message, HasSubstr(named));
    EXPECT_THAT(options.error().message, Not(HasSubstr("hunter2")));
  }
}

/// The example of RFC 7677.
TEST(ScramClient, ProvesItselfAndBelievesOnlyAServerThatKnowsTheUser) {
  const std::string nonce = "rOprNGfwEbeRWgbNEkqO";
  const std::string both = "r=" + nonce + "%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0";
  ScramClient client(server::security::ScramMechanism::kSha256, "user", "pencil", nonce);
  EXPECT_EQ(client.First(), "n,,n=user,r=" + nonce);
  EXPECT_FALSE(client.Final("r=another,s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096").ok());
  EXPECT_FALSE(client.Final(both + ",s=W22ZaJ0SNY7soEsUEjb6gQ==,i=1").ok());
  EXPECT_EQ(client.Final(both + ",s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096").value(),
            "c=biws," + both + ",p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ=");
  EXPECT_TRUE(client.CheckServer("v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=").ok());
  EXPECT_FALSE(client.CheckServer("v=7rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=").ok());
}

}  // namespace
}  // namespace jangada::client::mirror
