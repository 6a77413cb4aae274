#include "client/rpc/token_cache.h"

#include "client/waits.h"

namespace jangada::client {

void TokenCache::Get(const std::string& node, int64_t timeout_ms, Done<std::string> done) {
  Entry& entry = entries_[node];
  const int64_t now_us = loop_.NowUs();
  const bool refused = now_us < refused_until_us_;
  if (now_us < entry.expires_us) {
    if (now_us >= entry.renew_us && !refused) StartLogin(node);
    return done(entry.token);
  }
  if (refused) return done(refusal_);
  const uint64_t id = ++last_waiter_;
  const auto give_up = [&entry, node, id] {
    entry.waiters.extract(id).mapped().done(
        Failure{.error = {ErrorCode::kUnavailable,
                          "node " + node + " did not answer the login in time; check the node " +
                              "and the password, for wrong ones are answered slowly"},
                .retriable = true,
                .disconnected = true});
  };
  entry.waiters[id] = {std::move(done), loop_.After(BoundedMs(timeout_ms) * 1000, give_up)};
  StartLogin(node);
}

void TokenCache::StartLogin(const std::string& node) {
  if (std::exchange(entries_[node].logging_in, true)) return;
  log_in_(node, [this, node, began_us = loop_.NowUs()](const Reply<Token>& reply) {
    OnLogin(node, began_us, reply);
  });
}

void TokenCache::OnLogin(const std::string& node, int64_t began_us, const Reply<Token>& reply) {
  Entry& entry = entries_[node];
  entry.logging_in = false;
  Failure failure;
  if (reply.ok()) {
    const int64_t lifetime_us = BoundedMs(reply.value().lifetime_ms) * 1000;
    entry.token = reply.value().text;
    entry.renew_us = began_us + lifetime_us / 2;
    entry.expires_us = began_us + lifetime_us / 10 * 9;  // a call needs time to arrive
  } else {
    failure = reply.failure();
    failure.fate_unknown = false;  // the calls that wait were never sent
    entry.renew_us = loop_.NowUs() + kRenewalPauseUs;
    if (IsRefusal(failure)) {
      refusal_ = failure;
      refused_until_us_ = loop_.NowUs() + kRefusalUs;
    }
  }
  for (auto& [id, waiter] : std::exchange(entry.waiters, {})) {
    loop_.Cancel(waiter.timer);
    reply.ok() ? waiter.done(entry.token) : waiter.done(failure);
  }
}

}  // namespace jangada::client
