# What speaks gRPC or Protobuf is compiled by itself, because its headers are heavy.
add_library(jangada_client_grpc OBJECT
  admin/groups.cc admin/topics.cc
  consumer/group_member.cc consumer/join_stream.cc producer/conditional_writer.cc queues/receive_stream.cc routing/ask.cc rpc/calls.cc rpc/channels.cc
  rpc/fork_guard.cc transactions/transaction_wire.cc wire/conversions.cc wire/produce_request.cc wire/produce_stream.cc
  wire/wire.cc)
target_link_libraries(jangada_client_grpc PRIVATE jangada_options jangada_proto)
if(CMAKE_CXX_COMPILER_ID STREQUAL GNU AND CMAKE_CXX_COMPILER_VERSION VERSION_GREATER_EQUAL 16)
  target_compile_options(jangada_client_grpc PRIVATE -Wno-free-nonheap-object)  # a false alarm for vectors of one element
endif()
add_library(jangada_client_admin OBJECT
  admin/auth.cc admin/backup.cc admin/cluster.cc admin/cluster_config.cc admin/maintenance.cc admin/partition_states.cc
  admin/preview.cc admin/queues.cc admin/quotas.cc admin/recovery.cc admin/security.cc admin/transactions.cc admin/trash.cc)
target_link_libraries(jangada_client_admin PRIVATE jangada_options jangada_proto)

find_package(OpenSSL REQUIRED)
jangada_library(jangada_client
  SOURCES client.cc options.cc
    consumer/consumer.cc consumer/consumer_impl.cc consumer/decode_piece.cc consumer/first_topics.cc
    consumer/group_consumer.cc
    consumer/group_consumer_impl.cc consumer/group_news.cc consumer/held_partitions.cc consumer/poller.cc
    consumer/read_ahead.cc
    producer/batch_fit.cc producer/failure_reporter.cc producer/identity_source.cc producer/intake.cc producer/node_streams.cc
    producer/partition_queue.cc producer/partitioner.cc producer/producer.cc producer/producer_impl.cc
    queues/delivery_ledger.cc queues/queue_worker.cc queues/worker_session.cc
    routing/metadata.cc routing/node_ring.cc rpc/port_probe.cc rpc/tls_settings.cc rpc/token_cache.cc
    tokens/denial_watch.cc tokens/token_fetcher.cc tokens/token_keeper.cc tokens/token_lifetime.cc tokens/token_options.cc
    tokens/token_source.cc transactions/open_transaction.cc transactions/transactional_producer.cc
    $<TARGET_OBJECTS:jangada_client_grpc> $<TARGET_OBJECTS:jangada_client_admin>
  PUBLIC jangada_base jangada_record_batch
  PRIVATE jangada_oauth jangada_proto jangada_thread_executor jangada_x509 nlohmann_json::nlohmann_json OpenSSL::SSL
    PkgConfig::JANGADA_CODECS)

if(JANGADA_CLIENT_ONLY)
  return()
endif()

jangada_cold(jangada_client_admin jangada_grpc_headers)

# The command line: what can be tested without a process is a library.
find_package(CLI11 REQUIRED)
find_package(nlohmann_json REQUIRED)
find_package(yaml-cpp REQUIRED)
# What handles each record is optimised. The rest of the command line is cold.
add_library(jangada_cli_records OBJECT
  cli/bench/bench.cc cli/bench/latency_percentiles.cc cli/commands/bench_consume_command.cc cli/commands/bench_produce_command.cc
  cli/commands/consume_command.cc cli/commands/consume_in_group.cc cli/commands/consume_in_queue.cc
  cli/commands/consume_latest.cc cli/commands/consume_ranges.cc cli/commands/produce_command.cc
  cli/commands/produce_at_offset.cc cli/commands/produce_transaction.cc cli/commands/producing.cc cli/input/json_records.cc cli/input/latest_values.cc
  cli/input/line_source.cc cli/input/key_index.cc cli/input/record_source.cc cli/input/tombstone_places.cc
  cli/output/json.cc cli/output/output.cc cli/output/record_format.cc cli/output/record_json.cc
  cli/output/record_output.cc cli/stop_signal.cc)
target_link_libraries(jangada_cli_records PRIVATE jangada_options jangada_client nlohmann_json::nlohmann_json)
target_precompile_headers(jangada_cli_records REUSE_FROM jangada_std_headers)
jangada_library(jangada_cli COLD
  SOURCES
    cli/balance/balance_plan.cc cli/balance/move_window.cc cli/balance/moves.cc
    cli/bench/bench_options.cc cli/command_line.cc cli/commands/acl_command.cc
    cli/commands/balance_command.cc cli/commands/cluster_command.cc cli/commands/cluster_status_command.cc
    cli/commands/compact_command.cc cli/commands/compact_tombstones.cc
    cli/commands/config_command.cc cli/commands/consume_row.cc cli/commands/erase_command.cc
    cli/commands/erasing_changes.cc
    cli/commands/group_command.cc cli/commands/join_command.cc cli/commands/listen_command.cc cli/commands/node_command.cc
    cli/commands/login_command.cc cli/commands/offsets_command.cc cli/commands/partition_command.cc cli/commands/profile_command.cc
    cli/commands/quota_command.cc cli/commands/recover_command.cc cli/commands/scrub_command.cc
    cli/commands/topic_alter_command.cc cli/commands/topic_command.cc cli/commands/transaction_command.cc
    cli/commands/trash_command.cc cli/commands/user_clean_command.cc cli/commands/user_command.cc
    cli/commands/wait_command.cc cli/commands/whoami_command.cc
    cli/context.cc cli/input/acl_arguments.cc cli/input/retention.cc cli/input/setting_units.cc cli/input/start_position.cc
    cli/login/cluster_binding.cc cli/login/device_flow.cc cli/login/pkce.cc cli/login/session.cc cli/login/session_store.cc
    cli/machine/config_file.cc cli/machine/local_node.cc cli/machine/system.cc cli/output/compaction_report.cc
    cli/output/exit_code.cc cli/output/group_json.cc cli/output/maintenance_json.cc cli/output/partition_report.cc
    cli/output/partition_table.cc cli/output/security_json.cc cli/output/sentences.cc cli/output/table.cc
    cli/output/transaction_json.cc cli/parser/arguments.cc cli/parser/command.cc cli/parser/completion.cc cli/parser/help.cc
    cli/parser/manual.cc cli/parser/suggest.cc cli/parser/values.cc cli/recover/recover_act.cc cli/recover/recover_check.cc
    cli/recover/recover_file.cc cli/recover/recover_group.cc cli/recover/recover_losses.cc cli/recover/recover_plan.cc
    cli/recover/recover_backup.cc cli/recover/recover_survey.cc cli/settings/password.cc
    cli/settings/profile.cc cli/settings/security_settings.cc cli/settings/token_settings.cc cli/status/catch_up_watch.cc
  PUBLIC jangada_client
  PRIVATE CLI11::CLI11 OpenSSL::Crypto jangada_cluster jangada_commit jangada_oauth jangada_proto nlohmann_json::nlohmann_json yaml-cpp)
add_library(jangada_cli_status OBJECT cli/commands/status_command.cc cli/status/status_inquiry.cc
  cli/commands/queue_command.cc cli/commands/queue_waiting.cc cli/output/queue_report.cc
  cli/commands/queue_dead_command.cc cli/commands/queue_orders.cc cli/commands/queue_redrive_command.cc cli/commands/queue_reset_command.cc
  cli/commands/job_process.cc cli/commands/queue_work_command.cc)
target_link_libraries(jangada_cli_status PRIVATE jangada_options jangada_proto nlohmann_json::nlohmann_json)
jangada_cold(jangada_cli_status jangada_grpc_headers)
add_library(jangada_cli_backup OBJECT cli/backup/backup_report.cc cli/backup/backup_wait.cc cli/backup/plan_file.cc
  cli/backup/plan_report.cc cli/commands/bucket_command.cc cli/commands/restore_command.cc)
target_link_libraries(jangada_cli_backup PRIVATE jangada_options jangada_proto nlohmann_json::nlohmann_json)
jangada_cold(jangada_cli_backup jangada_grpc_headers)
target_link_libraries(jangada_cli PRIVATE jangada_cli_backup jangada_cli_records jangada_cli_status jangada_diagnosis)
# The mirror: the client's side of Kafka's protocol, the copying, and the commands.
jangada_library(jangada_mirror_source COLD
  SOURCES mirror/name_pattern.cc mirror/source/broker_views.cc mirror/source/committed.cc mirror/source/connection.cc mirror/source/groups.cc
    mirror/source/key_stores.cc mirror/source/options.cc mirror/source/properties.cc mirror/source/queue_settings.cc mirror/source/rules.cc
    mirror/source/scram.cc mirror/source/settings.cc mirror/source/socket.cc mirror/source/source.cc mirror/source/survey.cc
  PUBLIC jangada_authentication jangada_kafka_codec jangada_record_batch
  PRIVATE jangada_cluster jangada_x509 OpenSSL::SSL re2)
jangada_library(jangada_mirror
  SOURCES mirror/comparison.cc mirror/copy_lane.cc mirror/copy_table.cc mirror/group_copy.cc mirror/group_follower.cc mirror/partition_copy.cc
    mirror/position_plan.cc mirror/queue_losses.cc mirror/readiness.cc mirror/target.cc mirror/topic_follower.cc mirror/verifier.cc
  PUBLIC jangada_client jangada_cluster jangada_mirror_source jangada_proto
  PRECOMPILED jangada_grpc_headers)
jangada_library(jangada_cli_mirror COLD
  SOURCES cli/mirror/cut_over.cc cli/mirror/failover_losses.cc cli/mirror/mirror_command.cc cli/mirror/plan_command.cc cli/mirror/promote_command.cc
    cli/mirror/run_command.cc cli/mirror/status_command.cc cli/mirror/trim_command.cc cli/mirror/verify_command.cc
  PUBLIC jangada_cli jangada_mirror
  PRIVATE nlohmann_json::nlohmann_json
  PRECOMPILED jangada_grpc_headers)
jangada_library(jangada_cli_apply COLD
  SOURCES cli/apply/apply_command.cc cli/apply/cluster_state.cc cli/apply/export.cc cli/apply/manifest.cc cli/apply/plan.cc
    cli/apply/yaml_fields.cc
  PUBLIC jangada_cli
  PRIVATE jangada_cluster jangada_proto nlohmann_json::nlohmann_json yaml-cpp
  PRECOMPILED jangada_grpc_headers)
jangada_library(jangada_cli_cert COLD
  SOURCES cli/cert/authority.cc cli/commands/cert_command.cc cli/cert/folder.cc
  PUBLIC jangada_cli jangada_x509
  PRIVATE nlohmann_json::nlohmann_json)
jangada_library(jangada_cli_dev COLD
  SOURCES cli/dev/cluster.cc cli/dev/dev_command.cc cli/dev/fault_injector.cc cli/dev/network.cc cli/dev/scratch_directory.cc
    cli/dev/settings.cc cli/dev/signals.cc cli/dev/supervisor.cc cli/dev/variables.cc
  PUBLIC jangada_cli
  PRIVATE jangada_cli_cert Boost::headers nlohmann_json::nlohmann_json)
add_executable(jangada cli/main.cc)
target_link_libraries(jangada PRIVATE jangada_options jangada_cli jangada_cli_apply jangada_cli_cert jangada_cli_dev jangada_cli_mirror jangada_abseil gRPC::grpc++ ${JANGADA_ALLOCATOR})
target_precompile_headers(jangada REUSE_FROM jangada_std_headers)
