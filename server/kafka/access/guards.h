// Guards: where ACLs are enforced, a request passes its guard before its handler. The guard takes
// out what the caller may not do and has Kafka's error for it added to the response, so the answer
// for a denied name is the same whether or not it exists. False: it has answered the whole request.
// On the connection's thread.
#pragma once

#include "server/kafka/access/gate.h"

namespace jangada::server::kafka {

// topic_guards.cc
bool Guard(Call<ProduceRequest>& call, Gate& gate);
bool Guard(Call<FetchRequest>& call, Gate& gate);
bool Guard(Call<ListOffsetsRequest>& call, Gate& gate);
bool Guard(Call<DeleteRecordsRequest>& call, Gate& gate);
bool Guard(Call<OffsetForLeaderEpochRequest>& call, Gate& gate);
bool Guard(Call<CreateTopicsRequest>& call, Gate& gate);
bool Guard(Call<DeleteTopicsRequest>& call, Gate& gate);
bool Guard(Call<CreatePartitionsRequest>& call, Gate& gate);
bool Guard(Call<DescribeConfigsRequest>& call, Gate& gate);
bool Guard(Call<AlterConfigsRequest>& call, Gate& gate);
bool Guard(Call<IncrementalAlterConfigsRequest>& call, Gate& gate);

// group_guards.cc
bool Guard(Call<OffsetCommitRequest>& call, Gate& gate);
bool Guard(Call<OffsetFetchRequest>& call, Gate& gate);
bool Guard(Call<FindCoordinatorRequest>& call, Gate& gate);
bool Guard(Call<JoinGroupRequest>& call, Gate& gate);
bool Guard(Call<HeartbeatRequest>& call, Gate& gate);
bool Guard(Call<LeaveGroupRequest>& call, Gate& gate);
bool Guard(Call<SyncGroupRequest>& call, Gate& gate);
bool Guard(Call<ConsumerGroupHeartbeatRequest>& call, Gate& gate);
bool Guard(Call<ConsumerGroupDescribeRequest>& call, Gate& gate);
bool Guard(Call<DescribeGroupsRequest>& call, Gate& gate);
bool Guard(Call<DeleteGroupsRequest>& call, Gate& gate);
bool Guard(Call<ListGroupsRequest>& call, Gate& gate);
bool Guard(Call<OffsetDeleteRequest>& call, Gate& gate);

// share_guards.cc
bool Guard(Call<ShareGroupHeartbeatRequest>& call, Gate& gate);
bool Guard(Call<ShareGroupDescribeRequest>& call, Gate& gate);
bool Guard(Call<DescribeShareGroupOffsetsRequest>& call, Gate& gate);
bool Guard(Call<AlterShareGroupOffsetsRequest>& call, Gate& gate);
bool Guard(Call<DeleteShareGroupOffsetsRequest>& call, Gate& gate);

// transaction_guards.cc
bool Guard(Call<AddPartitionsToTxnRequest>& call, Gate& gate);
bool Guard(Call<AddOffsetsToTxnRequest>& call, Gate& gate);
bool Guard(Call<EndTxnRequest>& call, Gate& gate);
bool Guard(Call<WriteTxnMarkersRequest>& call, Gate& gate);
bool Guard(Call<TxnOffsetCommitRequest>& call, Gate& gate);
bool Guard(Call<DescribeProducersRequest>& call, Gate& gate);
bool Guard(Call<DescribeTransactionsRequest>& call, Gate& gate);
bool Guard(Call<ListTransactionsRequest>& call, Gate& gate);

// cluster_guards.cc
bool Guard(Call<InitProducerIdRequest>& call, Gate& gate);
bool Guard(Call<AlterReplicaLogDirsRequest>& call, Gate& gate);
bool Guard(Call<ListConfigResourcesRequest>& call, Gate& gate);
bool Guard(Call<DescribeLogDirsRequest>& call, Gate& gate);
bool Guard(Call<ElectLeadersRequest>& call, Gate& gate);
bool Guard(Call<AlterPartitionReassignmentsRequest>& call, Gate& gate);
bool Guard(Call<ListPartitionReassignmentsRequest>& call, Gate& gate);
bool Guard(Call<DescribeQuorumRequest>& call, Gate& gate);
bool Guard(Call<DescribeAclsRequest>& call, Gate& gate);
bool Guard(Call<CreateAclsRequest>& call, Gate& gate);
bool Guard(Call<DeleteAclsRequest>& call, Gate& gate);
bool Guard(Call<DescribeClientQuotasRequest>& call, Gate& gate);
bool Guard(Call<AlterClientQuotasRequest>& call, Gate& gate);
bool Guard(Call<DescribeUserScramCredentialsRequest>& call, Gate& gate);
bool Guard(Call<AlterUserScramCredentialsRequest>& call, Gate& gate);

}  // namespace jangada::server::kafka
