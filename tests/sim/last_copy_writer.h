// LastCopyWriter: the client and the operator's hands in a run that damages last copies. Each call
// runs the world until it is answered, so one thing happens at a time and the fate of every record
// is known. One thread.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "tests/sim/cluster.h"
#include "tests/sim/durations.h"

namespace jangada::sim {

struct WrittenRecord {
  std::string key;
  std::string value;
  bool is_committed = false;
  friend bool operator==(const WrittenRecord&, const WrittenRecord&) = default;
};
using RecordsByOffset = std::map<int64_t, WrittenRecord>;

class LastCopyWriter {
 public:
  static constexpr int64_t kTransactionTimeoutMs = 300'000;

  LastCopyWriter(Cluster& cluster, Random random) : cluster_(cluster), random_(random) {}

  const server::TopicPartition& where() const { return where_; }
  GroupId group() const { return group_; }
  const RecordsByOffset& written() const { return written_; }

  Status CreateTopic(int32_t replicas, bool is_compacted);
  Status WriteBatch();
  /// Without a decision the transaction stays open, until its time-out aborts it.
  Status WriteTransaction(const std::string& id, std::optional<bool> commit);
  /// Adds a batch to the transaction that was left open, and commits it.
  Status FinishTransaction(const std::string& id);

  void RunFor(int64_t us);
  /// False: it did not come to be in time.
  bool RunUntil(int64_t limit_us, const std::function<bool()>& condition);
  /// One attempt.
  template <class T>
  Result<T> Ask(NodeId node, std::function<void(SimNode&, Callback<Result<T>>)> ask) {
    std::optional<Result<T>> answer;
    cluster_.client_network().AskNode<T>(node, 30 * kSecond, std::move(ask),
                                         [&answer](Result<T> got) { answer = std::move(got); });
    while (!answer) cluster_.world().Step(INT64_MAX);
    return *std::move(answer);
  }
  /// At each node in turn, for a minute, while the call is certainly not done.
  template <class T>
  Result<T> AskAny(const std::function<void(server::Broker&, Callback<Result<T>>)>& ask) {
    const int64_t end_us = cluster_.world().now_us() + 60 * kSecond;
    while (true) {
      Result<T> answer = Ask<T>(asked_, [&ask](SimNode& node, Callback<Result<T>> reply) {
        ask(node.broker(), std::move(reply));
      });
      if (answer.ok() || !MayPass(answer.error()) || cluster_.world().now_us() > end_us) {
        return answer;
      }
      asked_ = NodeId(asked_.value() % static_cast<int32_t>(cluster_.ids().size()) + 1);
      RunFor(10 * kMs);
    }
  }

 private:
  struct Producer {
    server::ProducerIdentity identity;
    int32_t sequence = 0;
    std::vector<int64_t> offsets = {};  // of the records of its open transaction
  };

  static bool MayPass(const Error& error);
  /// `id` is empty for a batch of no transaction.
  Status Produce(const std::string& id);
  Status End(const std::string& id, bool commit);

  Cluster& cluster_;
  Random random_;
  const server::TopicPartition where_{"ledger", 0};
  GroupId group_;
  NodeId asked_{1};
  std::map<std::string, Producer> producers_;
  RecordsByOffset written_;
};

}  // namespace jangada::sim
