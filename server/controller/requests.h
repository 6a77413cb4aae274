// Requests: what one node asks of the controller's leader, and the answer, as they travel between
// nodes (PeerCall "controller.request"). Plain values; any thread.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/result.h"
#include "base/uuid.h"
#include "server/cluster/backup_state.h"
#include "server/cluster/cluster_metadata.h"
#include "server/cluster/queue_set.h"
#include "server/quotas/quota.h"
#include "server/security/acl.h"
#include "server/security/user.h"

namespace jangada::server::request {

/// Whether a request whose fate is unknown may be sent again: the second time changes nothing more.
template <bool kValue>
struct Repeatable {
  static constexpr bool kRepeatable = kValue;
};

struct CreateTopic : Repeatable<true> {  // by its id
  std::string name;
  Uuid id;
  int32_t partitions = 0;
  int32_t replication_factor = 0;               // or kDefaultReplicas
  std::vector<std::vector<NodeId>> assignment;  // not empty: in place of the two numbers
  std::map<std::string, std::string> configs;
  bool validate_only = false;
  static void Fields(auto& m, auto& v) {
    v(m.name), v(m.id), v(m.partitions), v(m.replication_factor), v(m.assignment), v(m.configs);
    v(m.validate_only);
  }
};

/// Into the trash, unless that is turned off.
struct DeleteTopic : Repeatable<false> {
  std::string name;
  static void Fields(auto& m, auto& v) { v(m.name); }
};

struct CreatePartitions : Repeatable<false> {
  std::string topic;
  int32_t total = 0;
  std::vector<std::vector<NodeId>> assignment;  // of the new ones; empty: they are placed
  static void Fields(auto& m, auto& v) { v(m.topic), v(m.total), v(m.assignment); }
};

struct AlterTopicConfigs : Repeatable<false> {
  std::string topic;
  std::map<std::string, std::optional<std::string>> changes;
  static void Fields(auto& m, auto& v) { v(m.topic), v(m.changes); }
};

struct AllotProducerIds : Repeatable<true> {  // a block that nobody took is lost: there are enough
  int64_t count = 0;
  static void Fields(auto& m, auto& v) { v(m.count); }
};

struct MovePartition : Repeatable<false> {
  std::string topic;
  int32_t partition = 0;
  std::vector<NodeId> replicas;
  static void Fields(auto& m, auto& v) { v(m.topic), v(m.partition), v(m.replicas); }
};

struct AddNode : Repeatable<true> {
  NodeId node;
  static void Fields(auto& m, auto& v) { v(m.node); }
};

struct RemoveNode : Repeatable<true> {
  NodeId node;
  static void Fields(auto& m, auto& v) { v(m.node); }
};

struct RegisterNode : Repeatable<true> {
  NodeInfo node;
  static void Fields(auto& m, auto& v) {
    v(m.node.id), v(m.node.disk_id), v(m.node.rack), v(m.node.peer), v(m.node.grpc);
    v(m.node.kafka), v(m.node.http), v.Trailing(m.node.kafka_listeners);
  }
};

struct SettleReplicas : Repeatable<true> {
  GroupId group;
  uint64_t revision = 0;
  static void Fields(auto& m, auto& v) { v(m.group), v(m.revision); }
};

/// The topic that holds the consumer groups. kAlreadyExists where another request made it. How many
/// replicas it gets the leader decides, who knows all nodes: whoever asks may have just started.
struct CreateGroupsTopic : Repeatable<true> {
  Uuid id;
  int32_t partitions = 0;
  static void Fields(auto& m, auto& v) { v(m.id), v(m.partitions); }
};

/// The same for the topic that holds the transactional ids.
struct CreateTransactionsTopic : Repeatable<true> {
  Uuid id;
  int32_t partitions = 0;
  static void Fields(auto& m, auto& v) { v(m.id), v(m.partitions); }
};

struct FinalizeUpgrade : Repeatable<true> {
  static void Fields(auto&, auto&) {}
};

/// Deletes a live topic, bypassing the trash.
struct EraseTopic : Repeatable<false> {
  std::string name;
  static void Fields(auto& m, auto& v) { v(m.name); }
};

struct UndeleteTopic : Repeatable<false> {
  std::string name;
  std::optional<Uuid> id;  // nullopt: the only deleted topic of that name
  std::string new_name;    // empty: it keeps its name
  static void Fields(auto& m, auto& v) { v(m.name), v(m.id), v(m.new_name); }
};

struct PurgeTopic : Repeatable<false> {
  std::string name;
  std::optional<Uuid> id;  // nullopt: every deleted topic of that name
  static void Fields(auto& m, auto& v) { v(m.name), v(m.id); }
};

/// The node that sends it has checked keys and values.
struct AlterClusterConfigs : Repeatable<false> {
  std::map<std::string, std::optional<std::string>> changes;
  static void Fields(auto& m, auto& v) { v(m.changes); }
};

struct AlterUser : Repeatable<false> {
  security::UserChange change;
  /// In case the cluster has none. The sender draws it: the controller's random numbers are seeded.
  std::string token_key;
  static void Fields(auto& m, auto& v) { v(m.change), v(m.token_key); }
};

struct AlterAcls : Repeatable<false> {  // a late repetition could undo a later change
  std::vector<security::Acl> add;
  std::vector<security::Acl> remove;
  static void Fields(auto& m, auto& v) { v(m.add), v(m.remove); }
};

struct AlterQuotas : Repeatable<false> {
  std::vector<quotas::Change> changes;
  static void Fields(auto& m, auto& v) { v(m.changes); }
};

struct StartCompaction : Repeatable<true> {
  std::string topic;
  static void Fields(auto& m, auto& v) { v(m.topic); }
};

struct AlterQueue : Repeatable<false> {
  QueueChange change;
  static void Fields(auto& m, auto& v) { v(m.change); }
};

struct ChangeBackup : Repeatable<true> {
  BackupChange change;
  static void Fields(auto& m, auto& v) {
    v(m.change);
    if (auto& restore = m.change.state.restore) v.Trailing(restore->last_tails);
  }
};

struct ChangeMirror : Repeatable<false> {
  MirrorChange change;
  static void Fields(auto& m, auto& v) { v(m.change); }
};

/// Never reorder: the place is the tag on the wire.
using Request =
    std::variant<CreateTopic, DeleteTopic, CreatePartitions, AlterTopicConfigs, AllotProducerIds,
                 MovePartition, AddNode, RemoveNode, RegisterNode, SettleReplicas,
                 CreateGroupsTopic, FinalizeUpgrade, EraseTopic, UndeleteTopic, PurgeTopic,
                 AlterClusterConfigs, AlterUser, AlterAcls, CreateTransactionsTopic, AlterQuotas,
                 StartCompaction, AlterQueue, ChangeBackup, ChangeMirror>;

struct Answer {
  std::optional<ErrorCode> error;  // nullopt: done
  std::string message;
  int64_t value = 0;             // the first of the producer ids; the cluster's feature level
  uint64_t version = 0;          // done: visible in metadata from this version on
  std::optional<NodeId> leader;  // kNotLeader: who may lead
  /// Of a peer that refused the connection. The leader's own answers cannot carry one.
  ErrorReason reason = ErrorReason::kUnspecified;
  static void Fields(auto& m, auto& v) {
    v(m.error), v(m.message), v(m.value), v(m.version), v(m.leader);
  }
};

Answer Refusal(const Error& error);

Bytes EncodeRequest(const Request& request);
Result<Request> DecodeRequest(std::string_view bytes);
Bytes EncodeAnswer(const Answer& answer);
Result<Answer> DecodeAnswer(std::string_view bytes);

bool IsRepeatable(const Request& request);

}  // namespace jangada::server::request
