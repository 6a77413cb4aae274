// The producer at a node that throttles it.
#include "tests/client/client_fixture.h"
#include "tests/server/quotas/load_quotas.h"

namespace jangada::client {
namespace {

class ThrottledProducerTest : public ClientTest {
 protected:
  ThrottledProducerTest() {
    options_.client_id = "greedy";
    LoadQuotas(throttle_, {{{.client_id = "greedy"}, 1}});
    Serve(1, {.throttle = &throttle_});
  }

  server::quotas::Throttle throttle_;
};

/// Without a producer id, a try that was given up would fail its record.
TEST_F(ThrottledProducerTest, ASilenceThatWasAnnouncedFailsNoTry) {
  CreateTopic("t", 2, NodeId(1));
  Deliveries deliveries;
  Producer producer(*client_, {.idempotent = false, .linger_ms = 0, .try_timeout_ms = 4000});
  Record first = Numbered(0);
  first.key = std::string(1000, 'k');
  producer.Send("t", first, deliveries.For(0), 0);
  ASSERT_TRUE(deliveries.Await(1));
  producer.Send("t", Numbered(1), deliveries.For(1), 1);
  EXPECT_FALSE(producer.Flush(5000));
  throttle_.Load(nullptr);
  ASSERT_TRUE(deliveries.Await(2));
  ExpectEachOnceInOrder(deliveries, "t", 2, 2);
}

TEST(ClientIdTest, OneThatCannotTravelIsRefused) {
  for (const std::string& id :
       {std::string("a b"), std::string("\xc3\xa9"), std::string(256, 'x')}) {
    EXPECT_FALSE(Check(ClientOptions{.client_id = id}).ok()) << id;
  }
}

}  // namespace
}  // namespace jangada::client
