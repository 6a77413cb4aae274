// NodeStreams: one pipelined produce stream per node, and what is under way on each. A stream that
// breaks, or whose node answers nothing for too long, fails everything on it at once, oldest first,
// with unknown fate. Lives on the client's loop.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>

#include "base/executor.h"
#include "client/producer/partition_queue.h"
#include "client/wire/wire.h"

namespace jangada::client {

class NodeStreams {
 public:
  struct Events {
    /// Once per Send, later. The number is the try's.
    std::function<void(const TopicPartition&, int64_t number, const Reply<ProduceAck>&)> on_answer;
    /// Before the answers that a broken stream brings.
    std::function<void(const std::string& node)> on_node_failed;
    /// A try waits strangely long: its leader may have moved without a broken connection.
    std::function<void(const TopicPartition&)> on_slow;
    /// A node's oldest try waits much longer than is usual there. Mostly that means nothing.
    std::function<void(const TopicPartition&)> on_overdue;
  };

  /// `transactional_id` is empty outside transactions.
  NodeStreams(Executor& loop, Wire& wire, std::string transactional_id, Events events)
      : loop_(loop),
        wire_(wire),
        transactional_id_(std::move(transactional_id)),
        events_(std::move(events)) {}
  ~NodeStreams();

  void Send(const std::string& node, const TopicPartition& where, const PartitionQueue::Try& what);

  /// `where` is led by `node` now: tries that wait at another node are in vain, and that stream is
  /// given up.
  void LeaderIs(const TopicPartition& where, const std::string& node);
  /// The same for a producer that may send twice. A former leader may learn only late what became
  /// of its last tries. If they are overdue, or it has refused another as no leader, they fail now,
  /// with unknown fate. False: there were none.
  bool TakeBackDoubted(const TopicPartition& where, const std::string& node);

  /// For how long, in all, nodes have made this producer pause for its quota.
  int64_t throttled_us() const { return throttled_us_; }

 private:
  struct UnderWay {
    TopicPartition where;
    int64_t number = 0;
    int64_t sent_us = 0;
    int64_t timeout_us = 0;
  };
  struct NodeStream {
    std::unique_ptr<ProduceStream> stream;
    std::map<int64_t, UnderWay> under_way;  // by stream number: oldest first
    Executor::TimerId watch = 0;            // 0: nothing was under way at the last look
    int64_t usual_us = 0;                   // from a try to its answer
    int64_t doubted_up_to = 0;  // what was under way when the node last refused as no leader
    int64_t resumes_us = 0;     // over a quota: the node reads nothing before then

    /// From when the node's silence counts against it.
    int64_t SinceUs(const UnderWay& one) const { return std::max(one.sent_us, resumes_us); }
    /// Of the oldest try. REQUIRES: there is one.
    int64_t OverdueAtUs() const;
    bool HasDoubted() const {
      return !under_way.empty() && under_way.begin()->first <= doubted_up_to;
    }
  };

  NodeStream& StreamTo(const std::string& node);
  void OnAnswer(const std::string& node, int64_t stream_number, const Reply<ProduceAck>& reply);
  void OnThrottled(NodeStream* to_node, int64_t pause_us);
  void Break(const std::string& node, const Failure& failure);
  void WatchAfter(const std::string& node, int64_t delay_us);
  void Watch(const std::string& node);

  Executor& loop_;
  Wire& wire_;
  const std::string transactional_id_;
  const Events events_;
  std::map<std::string, NodeStream> streams_;
  int64_t last_number_ = 0;
  int64_t throttled_us_ = 0;
  int64_t throttled_until_us_ = 0;  // at any node
};

}  // namespace jangada::client
