#include "server/reports/quota_report.h"

#include "base/utf8.h"

namespace jangada::server {

void AddThrottled(const quotas::QuotaStats& stats, v1::NodeReport& report) {
  constexpr int64_t kRecentUs = 10'000'000;
  for (const quotas::ThrottledAccount& one : stats.throttled) {
    if (one.ended_ago_us > kRecentUs) continue;
    v1::NodeReport::Throttled& throttled = *report.add_throttled();
    if (one.account.user) throttled.set_user(ToUtf8(*one.account.user));
    if (one.account.client_id) throttled.set_client_id(ToUtf8(*one.account.client_id));
    throttled.set_fetching(one.direction == quotas::Direction::kFetch);
    throttled.set_bytes_per_second(one.bytes_per_second);
    throttled.set_for_ms(one.began_ago_us / 1000);
  }
}

}  // namespace jangada::server
