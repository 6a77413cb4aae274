// Every message of the Kafka door by its key, to be read and written again by tests that go over
// all.
#pragma once

#include <functional>
#include <map>
#include <string>

#include "server/kafka/protocol/codec.h"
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
#include "server/kafka/protocol/messages/75_describe_topic_partitions.h"
#include "server/kafka/protocol/messages/76_share_group_heartbeat.h"
#include "tests/server/kafka/golden.h"

namespace jangada::server::kafka::testing {

struct Outcome {
  bool read = false;
  std::string why;
  size_t left = 0;
  std::string written_again;
};

template <class M>
Outcome ReadAndWrite(const std::string& bytes, int16_t version, bool flexible) {
  Reader reader(Bytes::Copy(bytes));
  reader.SetVersion(version, flexible);
  M message;
  reader.ReadMessage(message);
  if (!reader.ok()) return {.why = reader.Why()};
  Writer writer;
  writer.SetVersion(version, flexible);
  writer.WriteMessage(message);
  Outcome outcome{.read = true, .left = reader.remaining()};
  for (const Bytes& piece : writer.Finish()) outcome.written_again += piece.view();
  outcome.written_again.erase(0, 4);
  return outcome;
}

/// Reads `bytes` as a message of the key, version and direction of `of`, and writes it again.
using Try = std::function<Outcome(const std::string& bytes, const GoldenVector& of)>;

template <class Request>
void Add(std::map<int16_t, Try>* tries) {
  (*tries)[Request::kKey] = [](const std::string& bytes, const GoldenVector& of) {
    const bool flexible = of.version >= Request::kFlexibleSince;
    return of.is_request ? ReadAndWrite<Request>(bytes, of.version, flexible)
                         : ReadAndWrite<typename Request::Response>(bytes, of.version, flexible);
  };
}

template <class... Requests>
std::map<int16_t, Try> AddAll() {
  std::map<int16_t, Try> tries;
  (Add<Requests>(&tries), ...);
  return tries;
}

/// Of every key that is served.
inline const std::map<int16_t, Try>& Tries() {
  static const std::map<int16_t, Try> tries = AddAll<
      ProduceRequest, FetchRequest, ListOffsetsRequest, MetadataRequest, OffsetCommitRequest,
      OffsetFetchRequest, FindCoordinatorRequest, JoinGroupRequest, HeartbeatRequest,
      LeaveGroupRequest, SyncGroupRequest, DescribeGroupsRequest, ListGroupsRequest,
      ApiVersionsRequest, CreateTopicsRequest, DeleteTopicsRequest, DeleteRecordsRequest,
      InitProducerIdRequest, OffsetForLeaderEpochRequest, DescribeConfigsRequest,
      AlterConfigsRequest, DescribeLogDirsRequest, CreatePartitionsRequest, ElectLeadersRequest,
      DeleteGroupsRequest, OffsetDeleteRequest, IncrementalAlterConfigsRequest,
      AlterPartitionReassignmentsRequest, ListPartitionReassignmentsRequest, DescribeClusterRequest,
      DescribeQuorumRequest, ShareGroupHeartbeatRequest, DescribeTopicPartitionsRequest,
      SaslHandshakeRequest, DescribeAclsRequest, CreateAclsRequest, DeleteAclsRequest,
      SaslAuthenticateRequest, DescribeClientQuotasRequest, AlterClientQuotasRequest,
      DescribeUserScramCredentialsRequest, AlterUserScramCredentialsRequest,
      AddPartitionsToTxnRequest, AddOffsetsToTxnRequest, EndTxnRequest, WriteTxnMarkersRequest,
      TxnOffsetCommitRequest, DescribeProducersRequest, DescribeTransactionsRequest,
      ListTransactionsRequest, ConsumerGroupHeartbeatRequest, ConsumerGroupDescribeRequest>();
  return tries;
}

}  // namespace jangada::server::kafka::testing
