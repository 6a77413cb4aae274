#include "client/consumer/poller.h"

#include <algorithm>
#include <utility>

namespace jangada::client {
namespace {

constexpr size_t kShortPollsPerNode = 8;
constexpr int64_t kLongPollMs = 15'000;

}  // namespace

void Poller::Fetch(const std::string& node, FetchQuery query, bool is_caught_up,
                   Done<Fetched> done) {
  Polls& polls = by_node_[node];
  Done<Fetched> on_reply;
  if (is_caught_up && polls.short_ones >= kShortPollsPerNode) {
    query.max_wait_ms = std::max(query.max_wait_ms, kLongPollMs);
    polls.long_ones.emplace(++last_id_, std::move(done));
    on_reply = [weak = weak_from_this(), node, id = last_id_](Reply<Fetched> reply) {
      const auto self = weak.lock();
      if (self == nullptr) return;
      if (auto poll = self->by_node_[node].long_ones.extract(id)) poll.mapped()(std::move(reply));
    };
  } else {
    ++polls.short_ones;
    on_reply = [weak = weak_from_this(), node,
                done = std::move(done)](Reply<Fetched> reply) mutable {
      if (const auto self = weak.lock()) self->OnShortAnswer(node, reply);
      done(std::move(reply));
    };
  }
  wire_.Fetch(node, query, query.max_wait_ms + try_timeout_ms_, std::move(on_reply));
}

void Poller::OnShortAnswer(const std::string& node, const Reply<Fetched>& reply) {
  Polls& polls = by_node_[node];
  --polls.short_ones;
  if (reply.ok() || !reply.failure().disconnected) return;
  for (auto& [id, done] : std::exchange(polls.long_ones, {})) done(reply.failure());
}

}  // namespace jangada::client
