// GroupConsumer: a member of a consumer group. The members share the partitions of the group's
// topics, and each partition goes on at the group's committed offset. A thread of its own sends the
// heartbeats. It outlasts dead nodes, a cluster that starts later, and topics that come and go.
//
// Partitions come and go only within Poll and Close, which also run the callbacks.
//
// Threads: one at a time, but for Wakeup. No call may be made from a producer's callback.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "jangada/consumer.h"
#include "jangada/group.h"
#include "jangada/options.h"
#include "jangada/result.h"
#include "jangada/transactional_producer.h"

namespace jangada::client {

class GroupConsumer;

/// Gets one or more partitions. It may call the consumer, except for Poll and Close. If it throws,
/// the exception leaves Poll, and the next Poll calls it again.
using RebalanceCallback = std::function<void(GroupConsumer&, const std::vector<TopicPartition>&)>;

struct GroupConsumerOptions {
  std::string group = {};
  std::vector<std::string> topics = {};  // one that does not exist is read once it does
  /// Where the group has no offset. Latest is the end at the time when this consumer first gets the
  /// partition; one that did not exist at the first Poll is read from its beginning.
  Start start = Start::Earliest();
  /// To call Poll again, or Close, says that the records of the last Poll are done. They are
  /// committed once a second, and before their partition is given up. False for transactions.
  bool auto_commit = true;
  /// A rebalance takes only the partitions that move, and Kafka's consumers may be in the group.
  bool incremental = false;
  /// How long the group waits for a member that has died: 6,000 to 1,800,000.
  int64_t session_timeout_ms = 45'000;
  /// A member that does not poll for so long leaves the group, and joins again with its next Poll:
  /// 1,000 to 1,800,000.
  int64_t max_poll_interval_ms = 300'000;
  /// A static member keeps its partitions over a restart within its session. Empty: not static.
  std::string instance_id = {};
  ConsumerOptions consumer = {};
  RebalanceCallback on_assign = nullptr;  // before their first record: the place for Seek
  RebalanceCallback on_revoke = nullptr;  // while their offsets can still be committed
  RebalanceCallback on_lost = nullptr;    // others may read them already, and commits fail
  /// A Poll returns at most so many records: 1 or more. The work on them must fit into
  /// max_poll_interval_ms, and into the time-out of their transaction.
  int32_t max_poll_records = 500;
};

class GroupConsumer {
 public:
  /// Does not block; the first Poll joins the group. `client` outlives it. kInvalidArgument.
  static Result<std::unique_ptr<GroupConsumer>> Make(Client& client, GroupConsumerOptions options);
  /// Without a Close before, it runs no callback, does not count the last Poll's records as done,
  /// and leaves the group.
  ~GroupConsumer();
  GroupConsumer(const GroupConsumer&) = delete;
  GroupConsumer& operator=(const GroupConsumer&) = delete;

  /// The next records of some partition, at most max_poll_records; none when the timeout has
  /// passed, or after Wakeup. Only a rebalance, with its callbacks and its commit, can make it take
  /// longer.
  ///
  /// kOffsetOutOfRange, kDataCorrupt and kPermissionDenied of one partition come again each second,
  /// until Seek or Pause; the other partitions go on. An error of the membership comes for good:
  /// kPermissionDenied, kInvalidArgument, kFailedPrecondition. Transient errors are retried, and
  /// reported to ClientOptions::on_warning if they last.
  Result<ConsumedRecords> Poll(int64_t timeout_ms);

  /// Ends the Poll that waits, or else the next one. Any thread, but not a signal handler.
  void Wakeup();

  /// Commits all that Poll has returned, and blocks until that is synced to a majority.
  /// kFailedPrecondition: the group went on without this member. kUnavailable: nothing was
  /// committed. kTimeout: it may have been, or may yet be. kUnknownTopic: a topic was deleted, and
  /// the offsets of the others were committed.
  Status Commit(int64_t timeout_ms);
  /// The same for these offsets. kNotFound: a partition is not assigned.
  Status Commit(const std::vector<GroupOffset>& offsets, int64_t timeout_ms);

  /// Commits the producer's transaction together with all that Poll has returned.
  ///   kTransactionAborted  it is aborted, and Poll returns those records again: go on. Where the
  ///                        group has no offset yet, another member begins at its own `start`.
  ///   kTimeout             it has not ended yet: call this again, before Poll and Send.
  ///   any other            as from TransactionalProducer; to repeat the work would not help.
  /// kInvalidArgument: auto_commit is set.
  Status CommitTransaction(TransactionalProducer& producer, int64_t timeout_ms);

  /// For TransactionalProducer::AddOffsets. Take it after the Poll that returned the records.
  GroupMembership membership() const;
  /// Goes back to the group's committed offsets: for after TransactionalProducer::Abort.
  void Rewind();

  // As in Consumer. kNotFound: the partition is not assigned.
  Status Seek(const TopicPartition& where, const Start& start);
  Status Pause(const TopicPartition& where);
  Status Resume(const TopicPartition& where);
  std::vector<TopicPartition> assignment() const;
  std::optional<int64_t> Position(const TopicPartition& where) const;

  /// What it waits for at present, for display; empty: nothing is wrong.
  std::string trouble() const;

  /// Runs on_revoke, commits if auto_commit is set, and leaves the group. Returns the result of
  /// that commit. Afterwards Poll and the commits fail with kShuttingDown.
  Status Close(int64_t timeout_ms);

 private:
  class Impl;
  GroupConsumer(Client& client, GroupConsumerOptions options);

  std::unique_ptr<Impl> impl_;
};

}  // namespace jangada::client
