// The type of every request that is served, for tests that go over all.
#pragma once

#include "server/kafka/handlers/handlers.h"

namespace jangada::server::kafka::testing {

template <class...>
struct TypeList {};

using EveryRequest = TypeList<
    ProduceRequest, FetchRequest, ListOffsetsRequest, MetadataRequest, OffsetCommitRequest,
    OffsetFetchRequest, FindCoordinatorRequest, JoinGroupRequest, HeartbeatRequest,
    LeaveGroupRequest, SyncGroupRequest, DescribeGroupsRequest, ListGroupsRequest,
    ApiVersionsRequest, CreateTopicsRequest, DeleteTopicsRequest, DeleteRecordsRequest,
    InitProducerIdRequest, OffsetForLeaderEpochRequest, DescribeConfigsRequest, AlterConfigsRequest,
    AlterReplicaLogDirsRequest, ListConfigResourcesRequest, DescribeLogDirsRequest,
    CreatePartitionsRequest, ElectLeadersRequest, DeleteGroupsRequest, OffsetDeleteRequest,
    IncrementalAlterConfigsRequest, AlterPartitionReassignmentsRequest,
    ListPartitionReassignmentsRequest, DescribeClusterRequest, DescribeQuorumRequest,
    ShareGroupHeartbeatRequest, DescribeTopicPartitionsRequest, SaslHandshakeRequest,
    DescribeAclsRequest, CreateAclsRequest, DeleteAclsRequest, SaslAuthenticateRequest,
    DescribeClientQuotasRequest, AlterClientQuotasRequest, DescribeUserScramCredentialsRequest,
    AlterUserScramCredentialsRequest, AddPartitionsToTxnRequest, AddOffsetsToTxnRequest,
    EndTxnRequest, WriteTxnMarkersRequest, TxnOffsetCommitRequest, DescribeProducersRequest,
    DescribeTransactionsRequest, ListTransactionsRequest, ConsumerGroupHeartbeatRequest,
    ConsumerGroupDescribeRequest, ShareGroupDescribeRequest, ShareFetchRequest,
    ShareAcknowledgeRequest, DescribeShareGroupOffsetsRequest, AlterShareGroupOffsetsRequest,
    DeleteShareGroupOffsetsRequest>;

}  // namespace jangada::server::kafka::testing
