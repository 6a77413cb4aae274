// Client: a connection to a cluster. Give it some nodes; with its first call it learns the others.
// It finds the leaders and follows them. Producers and consumers are created from it and must end
// before it.
//
// Threads: safe to share. A client has one thread of its own, on which the callbacks of its
// producers run; no call of this header may be made from there (it would wait for itself, and ends
// the process).
// Fork: a client, and all that was made from it, works only in the process that made it. In a child
// its calls fail at once with kFailedPrecondition, and its destructors leave the parent's work
// alone. Blocking: every call with a timeout blocks until it is answered, refused permanently, or
// out of time. A node that is dead or does not answer is passed over for the next one. Errors,
// beside those named at the calls: kInvalidArgument (the message says what to fix), kUnavailable
// (no node could be reached, or no leader was found in time; not applied), kTimeout (a change may
// have been done), kShuttingDown, kPermissionDenied (a certificate, the password, a token or an ACL
// is wrong or missing; not retried).
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "jangada/cluster.h"
#include "jangada/group.h"
#include "jangada/options.h"
#include "jangada/result.h"
#include "jangada/transaction.h"

namespace jangada::client {

struct Core;

class Client {
 public:
  /// Connects to nothing yet, does not block. kInvalidArgument: an address is not host:port, an
  /// option is invalid, or a certificate or token file is unusable. kPermissionDenied: the
  /// certificate has expired.
  /// kFailedPrecondition: the process was forked while its parent used gRPC.
  static Result<std::unique_ptr<Client>> Make(ClientOptions options);
  /// Ends the connections, and waits for the client's thread. Not while another thread is in a
  /// call: it would never be answered.
  ~Client();
  Client(const Client&) = delete;
  Client& operator=(const Client&) = delete;

  // ---- offsets ----
  /// One answer a query, in their order. kUnknownTopic.
  Result<std::vector<OffsetAnswer>> ListOffsets(std::vector<OffsetQuery> queries,
                                                int64_t timeout_ms);
  /// Where every partition of the topic ends: the offset that its next record will have. Records
  /// acknowledged before the call lie below. kUnknownTopic.
  Result<std::map<TopicPartition, int64_t>> EndOffsets(const std::string& topic,
                                                       int64_t timeout_ms);

  // ---- admin: proto/jangada/v1/admin.proto says more of what each does ----
  // When an attempt's outcome is unknown the call is retried. kAlreadyExists from a creation, and
  // kUnknownTopic or kNotFound from a removal, then mean that the earlier try was done.

  /// The new topic's id, once its partitions have leaders. kAlreadyExists; kInvalidArgument:
  /// too few nodes; kFailedPrecondition: too few of them live; kTimeout: it may exist all the same.
  Result<std::string> CreateTopic(NewTopic topic, int64_t timeout_ms);
  /// Moves it to the trash, from which `jangada topic undelete` brings it back until it is purged.
  /// A cluster that keeps no trash erases it at once. kUnknownTopic.
  Status DeleteTopic(std::string name, int64_t timeout_ms);
  /// As the node that answers knows them.
  Result<std::vector<TopicEntry>> ListTopics(int64_t timeout_ms);
  /// The same, in full. No names: all topics. kUnknownTopic.
  Result<TopicsView> DescribeTopics(std::vector<std::string> names, int64_t timeout_ms);
  /// kUnknownTopic.
  Status AlterTopicConfigs(std::string topic, ConfigChanges changes, int64_t timeout_ms);
  /// The settings of a queue, also of one that does not exist yet (docs/develop/queues.md).
  Status AlterQueueConfigs(std::string queue, ConfigChanges changes, int64_t timeout_ms);
  /// Raises the number of partitions to `total`, once the new ones have leaders. Keys may belong to
  /// other partitions afterwards. kUnknownTopic; kInvalidArgument: there are so many already.
  Status CreatePartitions(std::string topic, int32_t total, int64_t timeout_ms);
  /// Removes the records below `before_offset`; -1: all that are committed. Returns the new log
  /// start offset. kUnknownTopic, kOffsetOutOfRange (beyond the high watermark),
  /// kFailedPrecondition (the topic is compacted, and its policy does not include `delete`).
  Result<int64_t> DeleteRecords(TopicPartition where, int64_t before_offset, int64_t timeout_ms);
  /// Has all replicas of these partitions (none: all) remove their superseded records now, and
  /// starts the compaction of a topic that awaits it. Returns each partition's clean point;
  /// DescribePartitions shows the progress. kUnknownTopic; kFailedPrecondition: the topic's policy
  /// does not include `compact`.
  Result<std::map<int32_t, int64_t>> CompactTopic(const std::string& topic,
                                                  const std::vector<int32_t>& partitions,
                                                  int64_t timeout_ms);

  /// As the node that answers knows it.
  Result<ClusterView> DescribeCluster(int64_t timeout_ms);
  /// As the leaders know them, who are waited for while time is left. No topics: all of them.
  /// kUnknownTopic.
  Result<std::vector<PartitionStateView>> DescribePartitions(std::vector<std::string> topics,
                                                             int64_t timeout_ms);
  /// Asks the leader to hand over to node `to`, which is not awaited. kUnknownTopic,
  /// kInvalidArgument (the node has no replica that votes).
  Status TransferLeadership(TopicPartition where, int32_t to, int64_t timeout_ms);
  /// Requests that the partition be on these nodes, the preferred leader first, which may
  /// be more or fewer than before; DescribePartitions shows the progress. kUnknownTopic,
  /// kFailedPrecondition.
  Status MovePartition(TopicPartition where, std::vector<int32_t> replicas, int64_t timeout_ms);
  /// Admits a node. kAlreadyExists.
  Status AddNode(int32_t id, int64_t timeout_ms);
  /// Takes a node out permanently. kNotFound, kFailedPrecondition.
  Status RemoveNode(int32_t id, int64_t timeout_ms);
  /// Lets the cluster use all that its version knows, permanently: no older version can join it any
  /// more. Returns its feature level. kFailedPrecondition: a node is down or runs an older version;
  /// the message names it, and nothing was changed.
  Result<uint32_t> FinalizeUpgrade(int64_t timeout_ms);

  // ---- consumer groups ----
  /// Of all nodes, and of both APIs.
  Result<GroupListView> ListGroups(int64_t timeout_ms);
  /// With what it has committed, and how far it is behind. kNotFound.
  Result<GroupView> DescribeGroup(std::string group, int64_t timeout_ms);
  /// A group without members, with what it has committed. kNotFound, kFailedPrecondition (it has
  /// members).
  Status DeleteGroup(std::string group, int64_t timeout_ms);
  /// Sets a group without members to these offsets; each of 0 or more. kUnknownTopic: of one of the
  /// partitions, while all others may have been set; kFailedPrecondition: it has members.
  Status CommitOffsets(std::string group, std::vector<GroupOffset> offsets, int64_t timeout_ms);
  /// Where the group resumes, in every partition for which it has committed an offset. Waits for
  /// open transactions that commit offsets of the group.
  Result<std::map<TopicPartition, int64_t>> CommittedOffsets(const std::string& group,
                                                             int64_t timeout_ms);

  // ---- transactions: proto/jangada/v1/transaction.proto says more of what each does ----
  /// Of all nodes, and of both APIs.
  Result<TransactionListView> ListTransactions(TransactionFilter filter, int64_t timeout_ms);
  /// kNotFound.
  Result<TransactionView> DescribeTransaction(const std::string& transactional_id,
                                              int64_t timeout_ms);
  /// Aborts the id's ongoing transaction; with `start_ms`, only the one that began then. Its
  /// producer may go on. kNotFound; kFailedPrecondition: no such transaction is ongoing.
  Status AbortTransaction(const std::string& transactional_id, std::optional<int64_t> start_ms,
                          int64_t timeout_ms);

  // ---- what concerns one node: `node` is its id; 0: whichever answers first ----
  // kNotFound: the cluster has no such node. A node that is named is tried once, and no other.
  Result<LogLevelView> GetLogLevel(int32_t node, int64_t timeout_ms);
  /// At once, until the node's process ends. Returns the level that it replaced.
  Result<LogLevelView> SetLogLevel(int32_t node, std::string level, int64_t timeout_ms);
  /// Every option that the node runs with.
  Result<ConfigView> DescribeConfig(int32_t node, int64_t timeout_ms);

  /// Asks one node, and no other, whether it serves (grpc.health.v1). false: it answers, and says
  /// that it does not serve now.
  Result<bool> IsServing(const std::string& address, int64_t timeout_ms);

  /// The library's own parts, for its producers and consumers.
  Core& core() { return *core_; }

 private:
  explicit Client(std::unique_ptr<Core> core);

  std::unique_ptr<Core> core_;
};

}  // namespace jangada::client
