#include "server/kafka/access/connection.h"

#include "server/kafka/apis.h"
#include "tests/server/kafka/access/access_fixture.h"

namespace jangada::server::kafka {
namespace {

class KafkaLogin : public AccessFixture {
 protected:
  static constexpr int64_t kLifetimeMs = 1'000'000;

  Connection& Connect(Login login = Login::kSasl) {
    return desk_.Connect({.login = login,
                          .sasl_mechanisms = {"PLAIN", "SCRAM-SHA-256"},
                          .session_lifetime_ms = kLifetimeMs});
  }
  Code Handshake(const std::string& mechanism = "PLAIN") {
    return Ask(SaslHandshakeRequest{mechanism}, 1).error_code;
  }
  SaslAuthenticateResponse LogIn(const std::string& user, const std::string& password = "secret") {
    EXPECT_EQ(Handshake(), Code::kNone);
    return Ask(SaslAuthenticateRequest{Bytes('\0' + user + '\0' + password)}, 2);
  }
  bool IsServed() { return !Send(DescribeClusterRequest(), 0).close; }
};

TEST_F(KafkaLogin, OnlyApiVersionsAndSaslAreAdmittedBeforeIt) {
  for (const Login login : {Login::kSasl, Login::kCertificateOrSasl}) {
    for (const Api& api : Apis()) {
      EXPECT_EQ(!Connect(login).Admit(api.key), api.key == 17 || api.key == 18 || api.key == 36)
          << api.name;
    }
  }
}

TEST_F(KafkaLogin, AFailedOrUnfinishedOneDoesNotFallBackToAnonymous) {
  Connect(Login::kTransition);
  EXPECT_EQ(LogIn("alice", "guess").error_code, Code::kSaslAuthenticationFailed);
  EXPECT_FALSE(IsServed());
  EXPECT_TRUE(Send(SaslHandshakeRequest{"PLAIN"}, 1).frame.empty()) << "one guess a connection";
  Connect(Login::kTransition);
  EXPECT_EQ(Handshake(), Code::kNone);
  EXPECT_FALSE(IsServed());
  Connect(Login::kTransition);
  EXPECT_TRUE(IsServed());
  EXPECT_EQ(desk_.stats().anonymous, 1U);
}

TEST_F(KafkaLogin, SaslOutOfPlaceIsAnIllegalState) {
  desk_.Connect();
  EXPECT_EQ(Handshake(), Code::kIllegalSaslState) << "the listener has none";
  Connect();
  EXPECT_EQ(Ask(SaslAuthenticateRequest(), 2).error_code, Code::kIllegalSaslState);
  Connect();
  EXPECT_EQ(Handshake(), Code::kNone);
  EXPECT_EQ(Handshake(), Code::kIllegalSaslState);
  Connect(Login::kTransition);
  EXPECT_TRUE(IsServed());
  EXPECT_EQ(Handshake(), Code::kIllegalSaslState) << "it has acted under another name";
}

TEST_F(KafkaLogin, AMechanismThatIsNotOfferedIsAnsweredWithThoseThatAre) {
  const Connection& connection = Connect();
  const auto response = Ask(SaslHandshakeRequest{"SCRAM-SHA-512"}, 1);
  EXPECT_EQ(response.error_code, Code::kUnsupportedSaslMechanism);
  EXPECT_EQ(response.mechanisms, connection.listener().sasl_mechanisms);
}

TEST_F(KafkaLogin, SaslReplacesTheNameAndThePrivilegeOfACertificate) {
  Connection& connection = Connect(Login::kCertificateOrSasl);
  connection.OnCertificate("CN=node-1", /*is_node=*/true);
  EXPECT_FALSE(connection.must_log_in());
  LogIn("alice");
  EXPECT_EQ(connection.caller()->principal, "User:alice");
  EXPECT_FALSE(connection.caller()->super_user);
  Connect(Login::kSasl).OnCertificate("CN=node-1", /*is_node=*/true);
  EXPECT_FALSE(IsServed());
}

TEST_F(KafkaLogin, ASessionEndsUnlessItIsRenewed) {
  Connect();
  EXPECT_EQ(LogIn("alice").session_lifetime_ms, kLifetimeMs);
  EXPECT_TRUE(IsServed());
  desk_.Wait(kLifetimeMs * 1000);
  EXPECT_EQ(LogIn("alice").error_code, Code::kNone) << "an idle client renews late";
  EXPECT_TRUE(IsServed());
  EXPECT_EQ(Handshake(), Code::kNone);
  desk_.Wait(kLifetimeMs * 1000);
  EXPECT_FALSE(IsServed()) << "beginning to renew extends nothing";
}

TEST_F(KafkaLogin, ReauthenticationKeepsUserAndMechanism) {
  Connect();
  LogIn("alice");
  EXPECT_EQ(LogIn("root").error_code, Code::kSaslAuthenticationFailed);
  EXPECT_FALSE(IsServed());
  Connect();
  LogIn("alice");
  EXPECT_EQ(Handshake("SCRAM-SHA-256"), Code::kIllegalSaslState);
}

TEST(KafkaLoginAtStart, ANodeWithoutUsersAndAclsClosesInsteadOfRefusing) {
  const auto unloaded = security::Security::Open({.enforce_acls = true, .worker_threads = 0});
  fuzz::KafkaDesk desk(unloaded->get());
  const auto answers = [&desk](const auto& request) {
    return !desk.Ask(Bytes(testing::EncodeRequest(request, 1).substr(4))).frame.empty();
  };
  EXPECT_FALSE(answers(MetadataRequest()));
  desk.Connect({.sasl_mechanisms = {"PLAIN"}});
  EXPECT_TRUE(answers(SaslHandshakeRequest{"PLAIN"}));
  EXPECT_FALSE(answers(SaslAuthenticateRequest()));
}

}  // namespace

}  // namespace jangada::server::kafka
