// When the client asks about a topic again.
#include "client/routing/metadata_backoff.h"

#include <gtest/gtest.h>

namespace jangada::client {
namespace {

TEST(MetadataBackoffTest, AHandoverIsNoticedWithinTheShortestWait) {
  for (int64_t handover_us = 1; handover_us < 200'000; handover_us += 1'000) {
    MetadataBackoff backoff;
    int64_t asked_us = 0;
    while (asked_us < handover_us) asked_us += backoff.NextUs({});
    EXPECT_LT(asked_us - handover_us, 20'000) << handover_us;
  }
}

TEST(MetadataBackoffTest, ALongOutageIsPolledSlowlyUntilThereIsNews) {
  MetadataBackoff backoff;
  for (int i = 0; i <= MetadataBackoff::kShortWaits; ++i) backoff.NextUs({});
  for (const int64_t ms : {40, 80, 100, 100}) EXPECT_EQ(backoff.NextUs({}), ms * 1000);
  backoff.Reset();
  for (const int64_t ms : {0, 20, 20}) EXPECT_EQ(backoff.NextUs({}), ms * 1000);
}

}  // namespace
}  // namespace jangada::client
