# The Kafka protocol: see net/listener.h. Asio and OpenSSL stay in its second half.
find_package(Boost 1.81 CONFIG REQUIRED)

# The wire encoding, which the command line's mirror speaks too.
jangada_library(jangada_kafka_codec SOURCES protocol/codec.cc protocol/errors.cc PUBLIC jangada_base)

# What is said: frames in, frames out.
jangada_library(jangada_kafka_protocol
  SOURCES apis.cc dispatcher.cc name_topics.cc produce_order.cc request_meter.cc sequence_gaps.cc share_sessions.cc
    access/audit.cc access/connection.cc access/gate.cc access/group_guards.cc access/share_guards.cc
    access/topic_guards.cc access/transaction_guards.cc handlers/00_produce.cc handlers/01_fetch.cc
    handlers/02_list_offsets.cc handlers/03_metadata.cc handlers/08_offset_commit.cc handlers/09_offset_fetch.cc
    handlers/10_find_coordinator.cc handlers/11_join_group.cc handlers/12_heartbeat.cc handlers/13_leave_group.cc
    handlers/14_sync_group.cc handlers/17_sasl_handshake.cc handlers/18_api_versions.cc handlers/22_init_producer_id.cc
    handlers/23_offset_for_leader_epoch.cc handlers/24_add_partitions_to_txn.cc handlers/25_add_offsets_to_txn.cc
    handlers/26_end_txn.cc handlers/28_txn_offset_commit.cc handlers/36_sasl_authenticate.cc
    handlers/68_consumer_group_heartbeat.cc handlers/76_share_group_heartbeat.cc handlers/78_share_fetch.cc
    handlers/79_share_acknowledge.cc handlers/aborted_list.cc handlers/cluster_view.cc handlers/fetch_work.cc
    handlers/group_codes.cc handlers/nearest_replica.cc handlers/share_exchange.cc handlers/share_groups.cc
    handlers/throttling.cc handlers/transaction_codes.cc net/frame_cutter.cc
  COLD_SOURCES access/cluster_guards.cc handlers/15_describe_groups.cc handlers/16_list_groups.cc
    handlers/19_create_topics.cc handlers/20_delete_topics.cc handlers/21_delete_records.cc
    handlers/27_write_txn_markers.cc handlers/29_describe_acls.cc handlers/30_create_acls.cc handlers/31_delete_acls.cc
    handlers/32_describe_configs.cc handlers/33_alter_configs.cc handlers/34_alter_replica_log_dirs.cc
    handlers/35_describe_log_dirs.cc handlers/37_create_partitions.cc handlers/42_delete_groups.cc
    handlers/43_elect_leaders.cc handlers/44_incremental_alter_configs.cc handlers/45_alter_partition_reassignments.cc
    handlers/46_list_partition_reassignments.cc handlers/47_offset_delete.cc handlers/48_describe_client_quotas.cc
    handlers/49_alter_client_quotas.cc handlers/50_describe_user_scram_credentials.cc
    handlers/51_alter_user_scram_credentials.cc handlers/55_describe_quorum.cc handlers/60_describe_cluster.cc
    handlers/61_describe_producers.cc handlers/65_describe_transactions.cc handlers/66_list_transactions.cc
    handlers/69_consumer_group_describe.cc handlers/74_list_config_resources.cc handlers/75_describe_topic_partitions.cc
    handlers/77_share_group_describe.cc handlers/90_describe_share_group_offsets.cc
    handlers/91_alter_share_group_offsets.cc handlers/92_delete_share_group_offsets.cc handlers/config_resources.cc
  PUBLIC jangada_base jangada_kafka_codec jangada_log jangada_quotas jangada_security jangada_workers
  PRIVATE jangada_record_batch jangada_cluster jangada_consumer_protocol)

# The sockets that carry it.
jangada_library(jangada_kafka
  SOURCES net/client_stream.cc net/client_timeouts.cc net/handshake_queue.cc net/listener.cc net/reply_budget.cc
    net/request_pipeline.cc net/session.cc net/session_group.cc net/tls_handshake.cc net/tls_stream.cc
  PUBLIC jangada_kafka_protocol jangada_net
  PRIVATE jangada_threads jangada_log jangada_tls)
