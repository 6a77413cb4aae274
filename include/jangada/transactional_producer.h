// TransactionalProducer: sends records to any topics, and commits groups' offsets, so that all take
// effect together or none does. A transaction holds everything since the last Commit or Abort;
// beginning needs no call. What is promised: docs/develop/transactions.md.
//
// A transaction is committed if Commit succeeds, and aborted if Abort succeeds. Commit's errors:
//   kTimeout         the transaction is not decided yet, or its fate is unknown: call Commit again.
//   kProducerFenced  a newer producer has the id, and every call fails from now on. If the answer
//                    to a commit was lost before, that transaction may have been committed.
//   any other        call Abort, and do the work again if Abort succeeds.
//
// Threads: safe to share; Commit and Abort run one at a time. Callbacks follow the rules of
// producer.h, and may call Send and AddOffsets.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "jangada/callback.h"
#include "jangada/group.h"
#include "jangada/options.h"
#include "jangada/producer.h"
#include "jangada/record.h"
#include "jangada/result.h"

namespace jangada::client {

struct TransactionOptions {
  /// 1 to 1,024 bytes of UTF-8. A program keeps its id over restarts; two that run at once differ.
  std::string transactional_id = {};
  /// The cluster aborts a transaction that is open for longer. At most the nodes'
  /// transactions.max_timeout_ms.
  int64_t transaction_timeout_ms = 60'000;
  ProducerOptions producer = {};  // must stay idempotent
};

/// The group whose offsets a transaction commits.
struct GroupMembership {
  std::string group = {};
  /// A member gives its id, and the generation in which it read the records: the commit fails if
  /// the group has rebalanced since. GroupConsumer::membership has both. Empty and 0: the program
  /// chooses its partitions itself.
  std::string member_id = {};
  int32_t generation = 0;
};

class TransactionalProducer {
 public:
  /// Fences the id's earlier producer, aborts its open transaction, and blocks until all its
  /// transactions have ended everywhere. `client` outlives the producer. kInvalidArgument;
  /// kFailedPrecondition: a limit is reached.
  static Result<std::unique_ptr<TransactionalProducer>> Make(Client& client,
                                                             TransactionOptions options,
                                                             int64_t timeout_ms);
  /// Tries to abort an open transaction, for at most the client's try_timeout_ms, with a warning
  /// if neither Commit nor Abort was called for it. Not while another thread is in a call.
  ~TransactionalProducer();
  TransactionalProducer(const TransactionalProducer&) = delete;
  TransactionalProducer& operator=(const TransactionalProducer&) = delete;

  /// As Producer::Send. A record that fails makes Commit fail, so no callback is needed. While a
  /// transaction is being ended a record is refused, and the next transaction can only be aborted.
  void Send(const std::string& topic, Record record, Callback<Result<Delivery>> done = nullptr,
            std::optional<int32_t> partition = std::nullopt);

  /// The group resumes at these offsets if the transaction commits. A partition's last offset
  /// counts. Does not block: Commit sends them, and reports their errors.
  void AddOffsets(const GroupMembership& group, const std::vector<GroupOffset>& offsets);

  /// Blocks until every record is acknowledged and the decision is synced to a majority. Readers
  /// see the records a moment later. Not from a callback.
  Status Commit(int64_t timeout_ms);

  /// Records that are not acknowledged yet fail with kTransactionAborted. Not from a callback.
  /// kTimeout: call Abort again. kProducerFenced. kInvalidTransactionState: a commit's fate is
  /// unknown, which only Commit can find out.
  Status Abort(int64_t timeout_ms);

 private:
  class Impl;
  explicit TransactionalProducer(std::unique_ptr<Impl> impl);

  std::unique_ptr<Impl> impl_;
};

}  // namespace jangada::client
