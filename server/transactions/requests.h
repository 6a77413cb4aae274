// What producers and people ask of the coordinator of a transactional id, and its answers: the
// terms of Kafka's protocol, whatever protocol brought them. Plain values.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "server/cluster/partition_view.h"
#include "server/cluster/producer_identity.h"

namespace jangada::server {

inline constexpr size_t kMaxTransactionalIdBytes = 1024;
/// Partitions and shards of groups in one transaction.
inline constexpr size_t kMaxParticipants = 10'000;

struct InitTransactions {
  std::string transactional_id;
  int64_t timeout_ms = 0;
  /// Of a producer that wants a new epoch, and must not take the id from a newer producer.
  std::optional<ProducerIdentity> current = {};
  /// The principal whose share the id takes; empty: the client is anonymous.
  std::string owner = {};
};

/// A Kafka client's connection to this node.
struct ClientConnection {
  uint64_t number = 0;
  int64_t opened_us = 0;  // by the node's monotonic clock
  friend bool operator==(const ClientConnection&, const ClientConnection&) = default;
};

/// Only producers of the older protocol ask for this themselves.
struct AddToTransaction {
  std::string transactional_id;
  ProducerIdentity producer;
  std::vector<TopicPartition> partitions = {};
  std::optional<std::string> group = {};            // whose offsets it will commit
  std::optional<ClientConnection> connection = {};  // see EndOrder
};

struct EndTransaction {
  std::string transactional_id;
  ProducerIdentity producer;
  bool commit = false;
  /// Transactions v2 and gRPC: the next transaction has another identity, so that nothing of this
  /// one can fall into it. It may then abort without having begun.
  bool raises_epoch = true;
  /// With raises_epoch: it may also commit without having begun. Kafka's clients commit only after
  /// they have written, so for them a commit with nothing ongoing means that records were lost.
  bool may_be_empty = true;
  /// Without raises_epoch, only this tells a late request from one that is meant: see EndOrder.
  std::optional<ClientConnection> connection = {};
};

struct AbortTransaction {
  std::string transactional_id;
  std::optional<int64_t> start_ms = {};  // only if the ongoing transaction began then
};

enum class TransactionState : uint8_t {
  kEmpty,
  kOngoing,
  kPrepareCommit,
  kPrepareAbort,
  kCompleteCommit,
  kCompleteAbort,
};

/// As Kafka's tools write it.
inline const char* NameOf(TransactionState state) {
  switch (state) {
    case TransactionState::kEmpty: return "Empty";
    case TransactionState::kOngoing: return "Ongoing";
    case TransactionState::kPrepareCommit: return "PrepareCommit";
    case TransactionState::kPrepareAbort: return "PrepareAbort";
    case TransactionState::kCompleteCommit: return "CompleteCommit";
    case TransactionState::kCompleteAbort: return "CompleteAbort";
  }
  return "Empty";
}

/// Of the oldest transaction of an id that has not ended everywhere, else of its last one.
struct TransactionDescription {
  std::string transactional_id;
  TransactionState state = TransactionState::kEmpty;
  ProducerIdentity producer;
  int64_t timeout_ms = 0;
  int64_t start_ms = -1;  // -1: nothing is open
  int64_t open_us = 0;
  size_t participant_count = 0;
  /// Where it has not ended, ascending; shards of groups are partitions of their topic.
  std::vector<TopicPartition> participants = {};
  int32_t timeouts_in_a_row = 0;  // lately, under this coordinator, and without a commit since
  /// Of `open_us`, what lies before the coordinator's restart. The time-out does not count it.
  int64_t uncounted_us = 0;
};

struct ListTransactions {
  bool include_ended = false;
  size_t max_participants = 0;     // named in each description
  bool include_timed_out = false;  // also ids with timeouts_in_a_row of which nothing is open
};

}  // namespace jangada::server
