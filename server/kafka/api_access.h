// What each request of the dispatch table (apis.cc) needs, as Apache Kafka defines it. A request
// without a row here does not compile there, nor one without the function that its row asks for in
// access/guards.h or access/audit.h. Pure; any thread.
#pragma once

#include <cstdint>
#include <optional>

#include "server/kafka/handlers/handlers.h"
#include "server/security/acl.h"

namespace jangada::server::kafka {

enum class Checked : uint8_t {
  kByGuard,    // before the handler, which sees only what is allowed
  kByHandler,  // it chooses the topics itself, from the metadata that it answers with
  kNever,      // every client that the listener admits may ask
};

/// The operation that a request needs on each resource of a type that it names or lists.
struct Needs {
  using Operation = std::optional<security::Operation>;
  Operation cluster = {};
  Operation group = {};
  Operation topic = {};
  Operation transactional_id = {};
  Operation or_cluster = {};  // on the cluster, it suffices for every topic and group
  Checked checked = Checked::kByGuard;
  bool audited = false;  // its changes; those of users, ACLs and quotas are audited below the API
};

constexpr std::optional<Needs> NeedsOfShareGroups(int16_t key) {
  using enum security::Operation;
  switch (key) {
    // Kafka asks only for Describe on the topics. Here a subscription leaves state in them.
    case ShareGroupHeartbeatRequest::kKey: return Needs{.group = kRead, .topic = kRead};
    case ShareGroupDescribeRequest::kKey:
    case DescribeShareGroupOffsetsRequest::kKey:
      return Needs{.group = kDescribe, .topic = kDescribe};
    case ShareFetchRequest::kKey:
    case ShareAcknowledgeRequest::kKey:
      return Needs{.group = kRead, .topic = kRead, .checked = Checked::kByHandler};
    case AlterShareGroupOffsetsRequest::kKey:
      return Needs{.group = kRead, .topic = kRead, .audited = true};
    case DeleteShareGroupOffsetsRequest::kKey:
      return Needs{.group = kDelete, .topic = kRead, .audited = true};
    default: return std::nullopt;
  }
}

constexpr std::optional<Needs> NeedsOfTransactions(int16_t key) {
  using enum security::Operation;
  switch (key) {
    case AddPartitionsToTxnRequest::kKey: return Needs{.topic = kWrite, .transactional_id = kWrite};
    case AddOffsetsToTxnRequest::kKey: return Needs{.group = kRead, .transactional_id = kWrite};
    case EndTxnRequest::kKey: return Needs{.transactional_id = kWrite};
    case WriteTxnMarkersRequest::kKey: return Needs{.cluster = kAlter, .audited = true};
    case TxnOffsetCommitRequest::kKey:
      return Needs{.group = kRead, .topic = kRead, .transactional_id = kWrite, .audited = true};
    case DescribeProducersRequest::kKey: return Needs{.topic = kRead};
    case DescribeTransactionsRequest::kKey:
      return Needs{.topic = kDescribe, .transactional_id = kDescribe};
    case ListTransactionsRequest::kKey: return Needs{.transactional_id = kDescribe};
    default: return NeedsOfShareGroups(key);
  }
}

constexpr std::optional<Needs> NeedsOf(int16_t key) {
  using enum security::Operation;
  switch (key) {
    case ProduceRequest::kKey: return Needs{.topic = kWrite, .transactional_id = kWrite};
    case FetchRequest::kKey: return Needs{.topic = kRead};
    case ListOffsetsRequest::kKey: return Needs{.topic = kDescribe};
    // A topic that it creates also needs what CreateTopics does.
    case MetadataRequest::kKey: return Needs{.topic = kDescribe, .checked = Checked::kByHandler};
    case OffsetCommitRequest::kKey: return Needs{.group = kRead, .topic = kRead, .audited = true};
    case OffsetFetchRequest::kKey: return Needs{.group = kDescribe, .topic = kDescribe};
    case FindCoordinatorRequest::kKey:
      return Needs{.group = kDescribe, .transactional_id = kDescribe};
    case JoinGroupRequest::kKey: return Needs{.group = kRead};
    case HeartbeatRequest::kKey: return Needs{.group = kRead};
    case LeaveGroupRequest::kKey: return Needs{.group = kRead};
    case SyncGroupRequest::kKey: return Needs{.group = kRead};
    case ConsumerGroupHeartbeatRequest::kKey: return Needs{.group = kRead, .topic = kDescribe};
    case ConsumerGroupDescribeRequest::kKey: return Needs{.group = kDescribe, .topic = kDescribe};
    case DescribeGroupsRequest::kKey: return Needs{.group = kDescribe};
    case ListGroupsRequest::kKey: return Needs{.group = kDescribe, .or_cluster = kDescribe};
    case SaslHandshakeRequest::kKey: return Needs{.checked = Checked::kNever};
    case ApiVersionsRequest::kKey: return Needs{.checked = Checked::kNever};
    case CreateTopicsRequest::kKey:
      return Needs{.topic = kCreate, .or_cluster = kCreate, .audited = true};
    case DeleteTopicsRequest::kKey:
      return Needs{.topic = kDelete, .or_cluster = kDelete, .audited = true};
    case DeleteRecordsRequest::kKey: return Needs{.topic = kDelete, .audited = true};
    // Either the cluster's operation, or the topics' on any one topic.
    case InitProducerIdRequest::kKey:
      return Needs{.cluster = kIdempotentWrite, .topic = kWrite, .transactional_id = kWrite};
    case OffsetForLeaderEpochRequest::kKey:
      return Needs{.topic = kDescribe, .or_cluster = kClusterAction};
    case DescribeAclsRequest::kKey: return Needs{.cluster = kDescribe};
    case CreateAclsRequest::kKey: return Needs{.cluster = kAlter};
    case DeleteAclsRequest::kKey: return Needs{.cluster = kAlter};
    // In requests about configs, the cluster stands for the nodes.
    case DescribeConfigsRequest::kKey:
      return Needs{
          .cluster = kDescribeConfigs, .group = kDescribeConfigs, .topic = kDescribeConfigs};
    case AlterConfigsRequest::kKey:
      return Needs{.cluster = kAlterConfigs,
                   .group = kAlterConfigs,
                   .topic = kAlterConfigs,
                   .audited = true};
    case AlterReplicaLogDirsRequest::kKey: return Needs{.cluster = kAlter};
    case ListConfigResourcesRequest::kKey:
      return Needs{.cluster = kDescribeConfigs, .topic = kDescribe};
    case DescribeLogDirsRequest::kKey: return Needs{.cluster = kDescribe, .topic = kDescribe};
    case SaslAuthenticateRequest::kKey: return Needs{.checked = Checked::kNever};
    case CreatePartitionsRequest::kKey: return Needs{.topic = kAlter, .audited = true};
    case DeleteGroupsRequest::kKey: return Needs{.group = kDelete, .audited = true};
    case ElectLeadersRequest::kKey: return Needs{.cluster = kAlter, .audited = true};
    case IncrementalAlterConfigsRequest::kKey:
      return Needs{.cluster = kAlterConfigs,
                   .group = kAlterConfigs,
                   .topic = kAlterConfigs,
                   .audited = true};
    case AlterPartitionReassignmentsRequest::kKey: return Needs{.cluster = kAlter, .audited = true};
    case ListPartitionReassignmentsRequest::kKey:
      return Needs{.cluster = kDescribe, .topic = kDescribe};
    case OffsetDeleteRequest::kKey: return Needs{.group = kDelete, .topic = kRead, .audited = true};
    case DescribeClientQuotasRequest::kKey: return Needs{.cluster = kDescribeConfigs};
    case AlterClientQuotasRequest::kKey: return Needs{.cluster = kAlterConfigs};
    case DescribeUserScramCredentialsRequest::kKey: return Needs{.cluster = kDescribe};
    case AlterUserScramCredentialsRequest::kKey: return Needs{.cluster = kAlter};
    case DescribeQuorumRequest::kKey: return Needs{.cluster = kDescribe};
    case DescribeClusterRequest::kKey: return Needs{.checked = Checked::kNever};
    case DescribeTopicPartitionsRequest::kKey:
      return Needs{.topic = kDescribe, .checked = Checked::kByHandler};
    default: return NeedsOfTransactions(key);
  }
}

template <class Request>
inline constexpr Needs kNeeds = NeedsOf(Request::kKey).value();

}  // namespace jangada::server::kafka
