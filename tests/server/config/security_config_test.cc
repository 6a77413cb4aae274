#include "server/config/security_config.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace jangada::server {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

const std::string kClosed =
    "tls.dir: /etc/jangada/tls\nsecurity.authentication: true\nsecurity.acls: true\n";

Config Accepted(const std::string& yaml) {
  const LoadedConfig loaded = ParseConfig(yaml, "test.yaml", {});
  EXPECT_THAT(loaded.problems, IsEmpty()) << yaml;
  return loaded.config;
}

void ExpectRefused(const std::string& yaml, const std::string& words) {
  EXPECT_THAT(ParseConfig(yaml, "test.yaml", {}).problems, ElementsAre(HasSubstr(words))) << yaml;
}

TEST(SecurityConfigTest, LoopbackNeedsNothing) {
  const Config config = Accepted("allow_anonymous: false");
  EXPECT_FALSE(UsesTls(config));
  EXPECT_THAT(SecurityWarnings(config), IsEmpty());
}

TEST(SecurityConfigTest, AnOpenPortIsRefusedUnlessItIsAllowed) {
  for (const std::string port : {"grpc", "kafka", "peer", "http"}) {
    const std::string open = port + ".listen: 127.node.test:1\n";
    ExpectRefused(
        open,
        "`tls.dir: /etc/jangada/tls`, `security.authentication: true` and `security.acls: true`");
    ExpectRefused(open + "tls.dir: tls", port + ".listen: 127.node.test:1 is open");
    EXPECT_THAT(SecurityWarnings(Accepted(open + "allow_anonymous: true")),
                ElementsAre(HasSubstr("allow_anonymous: true, so")));
    EXPECT_THAT(SecurityWarnings(Accepted(open + kClosed)), IsEmpty());
  }
  ExpectRefused("kafka.listeners: PLAINTEXT://node.test:1", "is open");
  ExpectRefused(kClosed + "tls.mode: transition\npeer.listen: node.test:1", "can act as a node");
}

TEST(SecurityConfigTest, AuthenticationNeedsAChoiceOfAcls) {
  const std::string yaml = "tls.dir: tls\nsecurity.authentication: true\n";
  ExpectRefused(yaml, "security.acls: must be set");
  ExpectRefused(yaml + "allow_anonymous: true", "security.acls: must be set");
  ExpectRefused(yaml + "security.acls: ''", "neither true nor false");
  EXPECT_THAT(SecurityWarnings(Accepted(yaml + "security: {acls: false}")),
              ElementsAre(HasSubstr("every client that authenticates may do everything")));
  EXPECT_THAT(ParseConfig(yaml, "test.yaml", {"security.acls=false"}).problems, IsEmpty());
}

TEST(SecurityConfigTest, SubjectsThatFitEverybodyOrNobodyAreWarnedOf) {
  const auto warnings = [](const std::string& line) {
    return SecurityWarnings(Accepted(kClosed + line));
  };
  for (const std::string pattern : {"*", "CN=*", "CN=*,OU=*", "*,*"}) {
    EXPECT_THAT(warnings("tls.node_subjects: '" + pattern + "'"),
                ElementsAre(HasSubstr("makes each of them a node")));
  }
  for (const std::string pattern : {"CN=log-*", "CN=*,OU=nodes", "CN=log,O=*", "CN=log"}) {
    EXPECT_THAT(warnings("tls.node_subjects: '" + pattern + "'"), IsEmpty());
  }
  EXPECT_THAT(warnings("tls.node_subjects: 'CN=*, O=x'"), ElementsAre(HasSubstr("'CN=*,O=x'")));
  EXPECT_THAT(warnings("security.super_users: 'User:CN=a, O=x'"),
              ElementsAre(HasSubstr("'CN=a,O=x'")));
}

TEST(SecurityConfigTest, ThreeLinesCloseEveryPort) {
  const Config config = Accepted(kClosed);
  for (const PortTls& port :
       {PeerTls(config), GrpcPortTls(config), HttpTls(config), KafkaListeners(config)[0].tls}) {
    EXPECT_EQ(port.mode, TlsMode::kRequired);
  }
  EXPECT_TRUE(KafkaListeners(config)[0].sasl);
  EXPECT_EQ(config.tls.key_file, "/etc/jangada/tls/tls.key");
}

TEST(SecurityConfigTest, ListsAreReadAsTheyArePrinted) {
  const Config written = Accepted(kClosed + R"(
tls.mode: transition
security.super_users: ['User:CN=a\;b,O=c', User:d]
security.sasl_mechanisms: plain, scram-sha-512
kafka.listeners:
  - {name: out, listen: "[::]:1", advertised: node.test:2, protocol: sasl_plaintext}
  - SSL://127.0.0.1:3
)");
  const Config config = Accepted(ConfigToText(written));
  EXPECT_THAT(config.security.super_users, ElementsAre(R"(User:CN=a\;b,O=c)", "User:d"));
  EXPECT_THAT(config.security.sasl_mechanisms, ElementsAre("PLAIN", "SCRAM-SHA-512"));
  const std::vector<KafkaListenerConfig> all = KafkaListeners(config);
  ASSERT_EQ(all.size(), 3U);
  EXPECT_EQ(all[0].tls.mode, TlsMode::kTransition);
  EXPECT_EQ(all[1].name + " " + all[1].advertised.ToString(), "OUT node.test:2");
  EXPECT_TRUE(all[1].sasl && all[1].tls.mode == TlsMode::kOff);
  EXPECT_TRUE(!all[2].sasl && all[2].tls.mode == TlsMode::kRequired);
}

TEST(SecurityConfigTest, EachMistakeGetsOneSentence) {
  ExpectRefused("security: {authentication: true, acls: true}", "tls.dir: must be set");
  ExpectRefused("kafka.protocol: SSL", "tls.dir: must be set");
  ExpectRefused("tls: {certificate_file: a, ca_file: b}", "tls.key_file: must be set");
  ExpectRefused("security.acls: true", "needs `security.authentication");
  ExpectRefused("kafka.protocol: SASL_PLAINTEXT", "needs `security.authentication");
  ExpectRefused(kClosed + "tls.mode: off", "cannot be off");
  ExpectRefused(kClosed + "tls.node_subjects: []", "must list");
  ExpectRefused(kClosed + "kafka.protocol: PLAINTEXT", "no way to authenticate");
  ExpectRefused("security.super_users: [User:CN=a,O=b]", "'O=b' is not one principal");
  ExpectRefused("security.super_users: User:a,User:b", "by semicolons");
  ExpectRefused("kafka.listeners: [{name: a, port: 1}]", "each listener must be written as");
  ExpectRefused("kafka.listeners: PLAINTEXT://127.0.0.1:9092", "also that of kafka.listen");
  ExpectRefused("kafka.listeners: a=SSL://h:1,A=SSL://h:2", "two listeners are named A");
  ExpectRefused(kClosed + "kafka.listeners: SSL://0.0.0.0:1", "advertised: must be set");
}

}  // namespace
}  // namespace jangada::server
