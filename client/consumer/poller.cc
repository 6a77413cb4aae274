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
  if (is_caught_up && by_node_[node].short_ones >= kShortPollsPerNode) {
    return StartLong(node, std::move(query), std::move(done));
  }
  StartShort(node, query, std::move(done));
}

void Poller::Cancel(const TopicPartition& where) {
  for (auto& [node, polls] : by_node_) {
    if (const auto poll = polls.long_ones.extract(where)) poll.mapped().cancellation->Cancel();
  }
}

void Poller::StartLong(const std::string& node, FetchQuery query, Done<Fetched> done) {
  const auto cancellation = std::make_shared<CancellationToken>();
  by_node_[node].long_ones.emplace(query.where, LongPoll{query, std::move(done), cancellation});
  query.max_wait_ms = std::max(query.max_wait_ms, kLongPollMs);
  query.cancellation = cancellation;
  auto on_reply = [weak = weak_from_this(), node, where = query.where,
                   cancellation](Reply<Fetched> reply) {
    const auto self = weak.lock();
    if (self == nullptr || cancellation->cancelled()) return;
    self->by_node_[node].long_ones.extract(where).mapped().done(std::move(reply));
  };
  wire_.Fetch(node, query, query.max_wait_ms + try_timeout_ms_, std::move(on_reply));
}

void Poller::StartShort(const std::string& node, const FetchQuery& query, Done<Fetched> done) {
  ++by_node_[node].short_ones;
  auto on_reply = [weak = weak_from_this(), node,
                   done = std::move(done)](Reply<Fetched> reply) mutable {
    if (const auto self = weak.lock()) self->OnShortAnswer(node, std::move(reply), std::move(done));
  };
  wire_.Fetch(node, query, query.max_wait_ms + try_timeout_ms_, std::move(on_reply));
}

void Poller::OnShortAnswer(const std::string& node, Reply<Fetched> reply, Done<Fetched> done) {
  Polls& polls = by_node_[node];
  --polls.short_ones;
  if (!reply.ok() && reply.failure().disconnected) {
    for (auto& [where, poll] : std::exchange(polls.long_ones, {})) {
      poll.cancellation->Cancel();
      poll.done(reply.failure());
    }
  }
  done(std::move(reply));
  if (polls.short_ones > 0 || polls.long_ones.empty()) return;
  LongPoll poll = std::move(polls.long_ones.extract(polls.long_ones.begin()).mapped());
  poll.cancellation->Cancel();
  StartShort(node, poll.query, std::move(poll.done));
}

}  // namespace jangada::client
