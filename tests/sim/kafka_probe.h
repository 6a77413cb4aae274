// KafkaProbe: a small Kafka client that chooses nodes as librdkafka does at its worst. It knows all
// addresses, but sends Metadata, FindCoordinator and an idempotent producer's InitProducerId to the
// node that it is connected to, whatever that node answers. It takes the next address only when the
// connection is refused or closed, or a request times out. It repeats one cycle of work on one
// partition of kProbeTopic, and counts the cycles. One thread.
#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "server/kafka/protocol/errors.h"
#include "tests/sim/clients.h"
#include "tests/sim/kafka_call.h"

namespace jangada::sim {

class KafkaProbe {
 public:
  enum class Role : uint8_t {
    kProducer,     // writes a batch
    kTransactor,   // writes a batch in a transaction, and commits it
    kGroupMember,  // reads what others have written, and commits the offset
  };
  struct Options {
    Role role = Role::kProducer;
    std::string name;  // also of its group or its transactions
    int32_t partition = 0;
    std::deque<NodeId> addresses;  // it is connected to the first
  };

  KafkaProbe(ClientContext& context, Options options);

  void Start() { Step(); }
  /// It stops, but first ends an open transaction.
  void Finish() { is_finishing_ = true; }

  int64_t cycles() const { return cycles_; }
  /// How many of its requests have timed out.
  int64_t timeouts() const { return timeouts_; }
  /// The nodes that have named leaders of other partitions, but none for its own.
  const std::set<NodeId>& partial_nodes() const { return partial_nodes_; }
  bool Needs(const server::TopicPartition& where) const;
  std::string Describe() const;

 private:
  using Code = server::kafka::Code;

  /// Sends the request that its state calls for.
  void Step();
  /// `read` takes the response and returns its error code. The next step follows by itself.
  template <class Request, class Read>
  void Ask(const char* what, NodeId to, int16_t version, const Request& request, Read read);
  void OnFailed(std::string error);
  void OnDisconnected(NodeId node);
  NodeId connected() const { return options_.addresses.front(); }

  void FindLeader();
  void FindCoordinator();
  void InitProducerId();
  void Produce();
  void EndTransaction();
  void JoinGroup();
  void SyncGroup();
  void FindEnd();
  void Fetch();
  void CommitOffset();
  Code NoteGroupError(Code code);

  struct Producer {
    server::ProducerIdentity identity;
    int32_t sequence = 0;
    Bytes batch = {};  // until it is acknowledged
    bool must_commit = false;
  };
  struct Member {
    enum class Stage : uint8_t { kJoin, kSync, kRead } stage = Stage::kJoin;
    std::string id;
    int32_t generation = -1;
    int64_t position = -1;  // -1: not known
    bool must_commit = false;
  };

  ClientContext& context_;
  Options options_;  // its addresses rotate
  std::shared_ptr<KafkaConnection> connection_ = std::make_shared<KafkaConnection>();
  std::optional<NodeId> leader_;
  std::optional<NodeId> coordinator_;
  std::optional<Producer> producer_;
  Member member_;
  int64_t cycles_ = 0;
  int64_t timeouts_ = 0;
  std::set<NodeId> partial_nodes_;
  std::string last_error_ = "none";
  bool is_finishing_ = false;
};

}  // namespace jangada::sim
