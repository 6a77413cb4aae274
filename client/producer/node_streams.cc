#include "client/producer/node_streams.h"

#include <algorithm>
#include <utility>
#include <vector>

namespace jangada::client {
namespace {

constexpr int64_t kWatchIntervalUs = 200'000;
/// While tries are doubted: a node that gives one partition away is likely to give others, too.
constexpr int64_t kDoubtIntervalUs = 20'000;
/// A try is overdue after so many times the node's usual time to answer, and this at least.
constexpr int64_t kOverdueFactor = 3;
constexpr int64_t kMinOverdueUs = 30'000;
/// The usual time is a moving average, in which the last answer has one share of so many.
constexpr int64_t kAverageOver = 8;
/// Commits take milliseconds. Who waits longer than this asks around whether the leader moved.
constexpr int64_t kSlowUs = 600'000;
/// A node that lives answers each try within the timeout that the try names, and this for the way.
constexpr int64_t kGraceUs = 500'000;

}  // namespace

int64_t NodeStreams::NodeStream::OverdueAtUs() const {
  return SinceUs(under_way.begin()->second) + std::max(kMinOverdueUs, kOverdueFactor * usual_us);
}

NodeStreams::~NodeStreams() {
  for (auto& [node, to_node] : streams_) loop_.Cancel(to_node.watch);
}

NodeStreams::NodeStream& NodeStreams::StreamTo(const std::string& node) {
  NodeStream& to_node = streams_[node];
  if (to_node.stream == nullptr) {
    to_node.stream = wire_.OpenProduceStream(
        node, {.on_answer = [this, node](
                                int64_t number,
                                const Reply<ProduceAck>& reply) { OnAnswer(node, number, reply); },
               .on_broken = [this, node](const Failure& failure) { Break(node, failure); }});
  }
  return to_node;
}

void NodeStreams::Send(const std::string& node, const TopicPartition& where,
                       const PartitionQueue::Try& what) {
  NodeStream& to_node = StreamTo(node);
  const int64_t number = ++last_number_;
  to_node.under_way.emplace(number, UnderWay{.where = where,
                                             .number = what.number,
                                             .sent_us = loop_.NowUs(),
                                             .timeout_us = what.timeout_ms * 1000});
  if (to_node.watch == 0) WatchAfter(node, kMinOverdueUs);
  to_node.stream->Send(number, where, what.batch, transactional_id_, what.timeout_ms);
}

void NodeStreams::OnAnswer(const std::string& node, int64_t stream_number,
                           const Reply<ProduceAck>& reply) {
  const auto to_node = streams_.find(node);
  if (to_node == streams_.end()) return;
  const auto it = to_node->second.under_way.find(stream_number);
  if (it == to_node->second.under_way.end()) return;
  const UnderWay done = std::move(it->second);
  to_node->second.under_way.erase(it);
  int64_t& usual_us = to_node->second.usual_us;
  if (const int64_t took_us = loop_.NowUs() - to_node->second.SinceUs(done); took_us >= 0) {
    usual_us += (took_us - usual_us) / (usual_us == 0 ? 1 : kAverageOver);
  }
  if (reply.ok() && reply.value().throttle_us > 0) {
    OnThrottled(&to_node->second, reply.value().throttle_us);
  }
  if (!reply.ok() && reply.failure().error.code == ErrorCode::kNotLeader) {
    if (!to_node->second.HasDoubted()) WatchAfter(node, kDoubtIntervalUs);
    to_node->second.doubted_up_to = last_number_;
  }
  events_.on_answer(done.where, done.number, reply);
}

void NodeStreams::OnThrottled(NodeStream* to_node, int64_t pause_us) {
  const int64_t now_us = loop_.NowUs();
  to_node->resumes_us = now_us + pause_us;
  if (to_node->resumes_us <= throttled_until_us_) return;
  throttled_us_ += to_node->resumes_us - std::max(now_us, throttled_until_us_);
  throttled_until_us_ = to_node->resumes_us;
}

void NodeStreams::Break(const std::string& node, const Failure& failure) {
  auto to_node = streams_.extract(node);
  if (to_node.empty()) return;
  loop_.Cancel(to_node.mapped().watch);
  to_node.mapped().stream.reset();
  events_.on_node_failed(node);
  for (const auto& [number, lost] : to_node.mapped().under_way) {
    events_.on_answer(lost.where, lost.number, failure);
  }
}

void NodeStreams::LeaderIs(const TopicPartition& where, const std::string& node) {
  std::vector<std::string> in_vain;
  for (const auto& [other, to_node] : streams_) {
    if (other == node) continue;
    for (const auto& [number, waiting] : to_node.under_way) {
      if (waiting.where == where && loop_.NowUs() - to_node.SinceUs(waiting) > kSlowUs) {
        in_vain.push_back(other);
        break;
      }
    }
  }
  for (const std::string& other : in_vain) {
    Break(other, {.error = {ErrorCode::kTimeout,
                            "node " + other + " hangs, and " + node + " leads in its place"},
                  .fate_unknown = true,
                  .retriable = true,
                  .disconnected = true});
  }
}

bool NodeStreams::TakeBackDoubted(const TopicPartition& where, const std::string& node) {
  std::vector<int64_t> taken;
  for (auto& [other, to_node] : streams_) {
    if (other == node || to_node.under_way.empty()) continue;
    // Those behind such a try are answered behind it.
    bool doubted =
        to_node.under_way.begin()->second.where == where && loop_.NowUs() >= to_node.OverdueAtUs();
    for (auto it = to_node.under_way.begin(); it != to_node.under_way.end();) {
      if (!doubted && it->first > to_node.doubted_up_to) break;
      if (it->second.where == where) {
        doubted = true;
        taken.push_back(it->second.number);
        it = to_node.under_way.erase(it);
      } else {
        ++it;
      }
    }
  }
  for (const int64_t number : taken) {
    events_.on_answer(where, number,
                      Failure{.error = {ErrorCode::kTimeout, "node " + node + " leads by now"},
                              .fate_unknown = true,
                              .retriable = true});
  }
  return !taken.empty();
}

void NodeStreams::WatchAfter(const std::string& node, int64_t delay_us) {
  Executor::TimerId& watch = streams_[node].watch;
  loop_.Cancel(watch);
  watch = loop_.After(delay_us, [this, node] { Watch(node); });
}

void NodeStreams::Watch(const std::string& node) {
  NodeStream& to_node = streams_[node];
  to_node.watch = 0;
  if (to_node.under_way.empty()) return;
  const int64_t now_us = loop_.NowUs();
  // The longer a try is overdue, the likelier the node is only slow, and the rarer we ask.
  const int64_t until_overdue_us = to_node.OverdueAtUs() - now_us;
  const int64_t next_us = until_overdue_us > 0 ? until_overdue_us : -until_overdue_us / 2;
  WatchAfter(node, std::clamp(next_us, kDoubtIntervalUs / 2,
                              to_node.HasDoubted() ? kDoubtIntervalUs : kWatchIntervalUs));
  std::vector<TopicPartition> slow;
  for (const auto& [number, waiting] : to_node.under_way) {
    const int64_t waited_us = now_us - to_node.SinceUs(waiting);
    if (waited_us <= kSlowUs && number > to_node.doubted_up_to) break;
    if (waited_us > waiting.timeout_us + kGraceUs) {
      Break(node, {.error = {ErrorCode::kTimeout, "node " + node + " did not answer in time"},
                   .fate_unknown = true,
                   .retriable = true,
                   .disconnected = true});
      return;
    }
    slow.push_back(waiting.where);
  }
  if (slow.empty() && until_overdue_us <= 0) {
    events_.on_overdue(to_node.under_way.begin()->second.where);
  }
  for (const TopicPartition& where : slow) events_.on_slow(where);
}

}  // namespace jangada::client
