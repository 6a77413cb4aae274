// Producers and consumers at a node that enforces ACLs: a refusal ends the wait, and is not kept.
#include "server/security/security.h"
#include "server/security/security_state.h"
#include "tests/client/client_fixture.h"

namespace jangada::client {
namespace {

namespace security = server::security;

class RefusalTest : public server::testing::ServiceTest {
 protected:
  RefusalTest() : ServiceTest({.nodes = 1}) {
    CreateTopic("t", 1, NodeId(1));
    const uint16_t port = Serve(1, {.security = security_.get()}).server->port();
    client_ = *Client::Make({.bootstrap = {"127.0.0.1:" + std::to_string(port)}});
  }

  void AllowOnly(const std::string& topic) {
    const std::vector<security::Acl> acls = {{.resource_name = topic, .principal = "User:*"}};
    security_->Load(
        std::make_shared<security::SecurityState>(*security::SecurityState().WithAcls(acls, {})));
  }

  template <class T>
  static std::string CodeOf(const Result<T>& result) {
    return result.ok() ? "OK" : ErrorCodeName(result.error().code);
  }

  const std::unique_ptr<security::Security> security_ =
      *security::Security::Open({.enforce_acls = true});
  std::unique_ptr<Client> client_;
};

TEST_F(RefusalTest, AProducerFailsWithoutTheRightAndWorksOnceItIsGiven) {
  Producer producer(*client_, kQuick);
  const auto send = [&] { return CodeOf(producer.Send("t", {.value = "x"}).get()); };
  AllowOnly("other");
  EXPECT_EQ(send(), "PERMISSION_DENIED");
  AllowOnly("t");
  EXPECT_EQ(send(), "OK");
  AllowOnly("other");
  EXPECT_EQ(send(), "PERMISSION_DENIED");
  EXPECT_EQ(cluster_.Records(At("t", 0)).size(), 1u);
}

TEST_F(RefusalTest, AConsumerReportsAHiddenTopic) {
  AllowOnly("other");
  Consumer consumer(*client_, {});
  consumer.AssignTopic("t", Start::Earliest());
  EXPECT_EQ(CodeOf(consumer.Poll(kCallTimeoutMs)), "PERMISSION_DENIED");
  consumer.Assign({"t", 0}, 0);
  EXPECT_EQ(CodeOf(consumer.Poll(kCallTimeoutMs)), "PERMISSION_DENIED");
}

TEST_F(RefusalTest, ANodeThatHasNotLoadedTheAclsNeitherRefusesNorListsNothing) {
  v1::ListTopicsResponse topics;
  EXPECT_EQ(Detail(Node(1).admin->ListTopics(Context().get(), {}, &topics)).code(), "UNAVAILABLE");
  v1::ProduceResponse ack;
  EXPECT_EQ(Detail(Node(1).log->Produce(Context().get(), One("t", 0, "x"), &ack)).code(),
            "UNAVAILABLE");
}

}  // namespace
}  // namespace jangada::client
