// All handlers: what each key and version does stands at the head of its file. A handler is called
// on the connection's thread and must not block; it may end its call on any thread.
#pragma once

#include "server/kafka/call.h"
#include "server/kafka/protocol/messages/00_produce.h"
#include "server/kafka/protocol/messages/01_fetch.h"
#include "server/kafka/protocol/messages/02_list_offsets.h"
#include "server/kafka/protocol/messages/03_metadata.h"
#include "server/kafka/protocol/messages/08_offset_commit.h"
#include "server/kafka/protocol/messages/09_offset_fetch.h"
#include "server/kafka/protocol/messages/10_find_coordinator.h"
#include "server/kafka/protocol/messages/11_join_group.h"
#include "server/kafka/protocol/messages/12_heartbeat.h"
#include "server/kafka/protocol/messages/13_leave_group.h"
#include "server/kafka/protocol/messages/14_sync_group.h"
#include "server/kafka/protocol/messages/15_describe_groups.h"
#include "server/kafka/protocol/messages/16_list_groups.h"
#include "server/kafka/protocol/messages/17_sasl_handshake.h"
#include "server/kafka/protocol/messages/18_api_versions.h"
#include "server/kafka/protocol/messages/19_create_topics.h"
#include "server/kafka/protocol/messages/20_delete_topics.h"
#include "server/kafka/protocol/messages/21_delete_records.h"
#include "server/kafka/protocol/messages/22_init_producer_id.h"
#include "server/kafka/protocol/messages/23_offset_for_leader_epoch.h"
#include "server/kafka/protocol/messages/24_add_partitions_to_txn.h"
#include "server/kafka/protocol/messages/25_add_offsets_to_txn.h"
#include "server/kafka/protocol/messages/26_end_txn.h"
#include "server/kafka/protocol/messages/27_write_txn_markers.h"
#include "server/kafka/protocol/messages/28_txn_offset_commit.h"
#include "server/kafka/protocol/messages/29_describe_acls.h"
#include "server/kafka/protocol/messages/30_create_acls.h"
#include "server/kafka/protocol/messages/31_delete_acls.h"
#include "server/kafka/protocol/messages/32_describe_configs.h"
#include "server/kafka/protocol/messages/33_alter_configs.h"
#include "server/kafka/protocol/messages/34_alter_replica_log_dirs.h"
#include "server/kafka/protocol/messages/35_describe_log_dirs.h"
#include "server/kafka/protocol/messages/36_sasl_authenticate.h"
#include "server/kafka/protocol/messages/37_create_partitions.h"
#include "server/kafka/protocol/messages/42_delete_groups.h"
#include "server/kafka/protocol/messages/43_elect_leaders.h"
#include "server/kafka/protocol/messages/44_incremental_alter_configs.h"
#include "server/kafka/protocol/messages/45_alter_partition_reassignments.h"
#include "server/kafka/protocol/messages/46_list_partition_reassignments.h"
#include "server/kafka/protocol/messages/47_offset_delete.h"
#include "server/kafka/protocol/messages/48_describe_client_quotas.h"
#include "server/kafka/protocol/messages/49_alter_client_quotas.h"
#include "server/kafka/protocol/messages/50_describe_user_scram_credentials.h"
#include "server/kafka/protocol/messages/51_alter_user_scram_credentials.h"
#include "server/kafka/protocol/messages/55_describe_quorum.h"
#include "server/kafka/protocol/messages/60_describe_cluster.h"
#include "server/kafka/protocol/messages/61_describe_producers.h"
#include "server/kafka/protocol/messages/65_describe_transactions.h"
#include "server/kafka/protocol/messages/66_list_transactions.h"
#include "server/kafka/protocol/messages/68_consumer_group_heartbeat.h"
#include "server/kafka/protocol/messages/69_consumer_group_describe.h"
#include "server/kafka/protocol/messages/74_list_config_resources.h"
#include "server/kafka/protocol/messages/75_describe_topic_partitions.h"
#include "server/kafka/protocol/messages/76_share_group_heartbeat.h"
#include "server/kafka/protocol/messages/77_share_group_describe.h"
#include "server/kafka/protocol/messages/78_share_fetch.h"
#include "server/kafka/protocol/messages/79_share_acknowledge.h"
#include "server/kafka/protocol/messages/90_describe_share_group_offsets.h"
#include "server/kafka/protocol/messages/91_alter_share_group_offsets.h"
#include "server/kafka/protocol/messages/92_delete_share_group_offsets.h"

namespace jangada::server::kafka {

void HandleProduce(Call<ProduceRequest> call);
void HandleFetch(Call<FetchRequest> call);
void HandleListOffsets(Call<ListOffsetsRequest> call);
void HandleMetadata(Call<MetadataRequest> call);
void HandleOffsetCommit(Call<OffsetCommitRequest> call);
void HandleOffsetFetch(Call<OffsetFetchRequest> call);
void HandleFindCoordinator(Call<FindCoordinatorRequest> call);
void HandleJoinGroup(Call<JoinGroupRequest> call);
void HandleHeartbeat(Call<HeartbeatRequest> call);
void HandleLeaveGroup(Call<LeaveGroupRequest> call);
void HandleSyncGroup(Call<SyncGroupRequest> call);
void HandleDescribeGroups(Call<DescribeGroupsRequest> call);
void HandleListGroups(Call<ListGroupsRequest> call);
void HandleSaslHandshake(Call<SaslHandshakeRequest> call);
void HandleApiVersions(Call<ApiVersionsRequest> call);
void HandleCreateTopics(Call<CreateTopicsRequest> call);
void HandleDeleteTopics(Call<DeleteTopicsRequest> call);
void HandleDeleteRecords(Call<DeleteRecordsRequest> call);
void HandleInitProducerId(Call<InitProducerIdRequest> call);
void HandleOffsetForLeaderEpoch(Call<OffsetForLeaderEpochRequest> call);
void HandleAddPartitionsToTxn(Call<AddPartitionsToTxnRequest> call);
void HandleAddOffsetsToTxn(Call<AddOffsetsToTxnRequest> call);
void HandleEndTxn(Call<EndTxnRequest> call);
void HandleWriteTxnMarkers(Call<WriteTxnMarkersRequest> call);
void HandleTxnOffsetCommit(Call<TxnOffsetCommitRequest> call);
void HandleDescribeAcls(Call<DescribeAclsRequest> call);
void HandleCreateAcls(Call<CreateAclsRequest> call);
void HandleDeleteAcls(Call<DeleteAclsRequest> call);
void HandleDescribeConfigs(Call<DescribeConfigsRequest> call);
void HandleAlterConfigs(Call<AlterConfigsRequest> call);
void HandleAlterReplicaLogDirs(Call<AlterReplicaLogDirsRequest> call);
void HandleDescribeLogDirs(Call<DescribeLogDirsRequest> call);
void HandleSaslAuthenticate(Call<SaslAuthenticateRequest> call);
void HandleCreatePartitions(Call<CreatePartitionsRequest> call);
void HandleDeleteGroups(Call<DeleteGroupsRequest> call);
void HandleElectLeaders(Call<ElectLeadersRequest> call);
void HandleIncrementalAlterConfigs(Call<IncrementalAlterConfigsRequest> call);
void HandleAlterPartitionReassignments(Call<AlterPartitionReassignmentsRequest> call);
void HandleListPartitionReassignments(Call<ListPartitionReassignmentsRequest> call);
void HandleOffsetDelete(Call<OffsetDeleteRequest> call);
void HandleDescribeClientQuotas(Call<DescribeClientQuotasRequest> call);
void HandleAlterClientQuotas(Call<AlterClientQuotasRequest> call);
void HandleDescribeUserScramCredentials(Call<DescribeUserScramCredentialsRequest> call);
void HandleAlterUserScramCredentials(Call<AlterUserScramCredentialsRequest> call);
void HandleDescribeQuorum(Call<DescribeQuorumRequest> call);
void HandleDescribeCluster(Call<DescribeClusterRequest> call);
void HandleDescribeProducers(Call<DescribeProducersRequest> call);
void HandleDescribeTransactions(Call<DescribeTransactionsRequest> call);
void HandleListTransactions(Call<ListTransactionsRequest> call);
void HandleConsumerGroupHeartbeat(Call<ConsumerGroupHeartbeatRequest> call);
void HandleConsumerGroupDescribe(Call<ConsumerGroupDescribeRequest> call);
void HandleListConfigResources(Call<ListConfigResourcesRequest> call);
void HandleDescribeTopicPartitions(Call<DescribeTopicPartitionsRequest> call);
void HandleShareGroupHeartbeat(Call<ShareGroupHeartbeatRequest> call);
void HandleShareGroupDescribe(Call<ShareGroupDescribeRequest> call);
void HandleShareFetch(Call<ShareFetchRequest> call);
void HandleShareAcknowledge(Call<ShareAcknowledgeRequest> call);
void HandleDescribeShareGroupOffsets(Call<DescribeShareGroupOffsetsRequest> call);
void HandleAlterShareGroupOffsets(Call<AlterShareGroupOffsetsRequest> call);
void HandleDeleteShareGroupOffsets(Call<DeleteShareGroupOffsetsRequest> call);

}  // namespace jangada::server::kafka
