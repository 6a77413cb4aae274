# What speaks gRPC is compiled by itself, with its heavy headers ready.
add_library(jangada_client_grpc OBJECT grpc_cluster_config.cc grpc_maintenance.cc grpc_quotas.cc grpc_security.cc grpc_trash.cc
  grpc_auth.cc grpc_calls.cc grpc_channels.cc grpc_compaction.cc grpc_produce_request.cc grpc_produce_stream.cc grpc_recovery.cc
  grpc_group_member.cc grpc_join_stream.cc grpc_transaction_wire.cc grpc_views.cc grpc_wire.cc)
target_link_libraries(jangada_client_grpc PRIVATE jangada_options jangada_proto)

find_package(OpenSSL REQUIRED)
jangada_library(jangada_client
  SOURCES batch_fit.cc client.cc consumer.cc consumer_impl.cc
    identity_source.cc intake.cc metadata.cc node_ring.cc options.cc partition_queue.cc node_streams.cc producer.cc producer_impl.cc read_ahead.cc
    client_transactions.cc open_transaction.cc transactional_producer.cc
    port_probe.cc tls_settings.cc token_cache.cc
    $<TARGET_OBJECTS:jangada_client_grpc>
  PUBLIC jangada_base jangada_record_batch
  PRIVATE jangada_proto jangada_thread_executor jangada_x509 OpenSSL::SSL)

if(NOT PROJECT_IS_TOP_LEVEL)
  return()  # another project takes the client library only
endif()

target_precompile_headers(jangada_client_grpc REUSE_FROM jangada_grpc_headers)

# The command line: what can be tested without a process is a library.
find_package(CLI11 REQUIRED)
find_package(nlohmann_json REQUIRED)
find_package(yaml-cpp REQUIRED)
jangada_library(jangada_cli
  SOURCES
    cli/command_line.cc cli/context.cc cli/stop_signal.cc
    cli/balance/balance_plan.cc cli/balance/moves.cc
    cli/bench/bench.cc cli/bench/bench_options.cc cli/bench/latency_percentiles.cc
    cli/commands/acl_command.cc cli/commands/balance_command.cc cli/commands/bench_consume_command.cc
    cli/commands/bench_produce_command.cc cli/commands/cluster_command.cc cli/commands/cluster_status_command.cc
    cli/commands/config_command.cc cli/commands/consume_command.cc cli/commands/group_command.cc
    cli/commands/join_command.cc cli/commands/listen_command.cc cli/commands/node_command.cc
    cli/commands/scrub_command.cc cli/commands/erase_command.cc cli/commands/erasing_changes.cc
    cli/commands/offsets_command.cc cli/commands/partition_command.cc cli/commands/produce_command.cc
    cli/commands/producing.cc cli/commands/profile_command.cc cli/commands/recover_command.cc
    cli/commands/topic_command.cc cli/commands/trash_command.cc cli/commands/user_command.cc
    cli/commands/wait_command.cc cli/commands/whoami_command.cc cli/commands/quota_command.cc
    cli/commands/produce_transaction.cc cli/commands/transaction_command.cc cli/output/transaction_json.cc
    cli/input/acl_arguments.cc cli/input/json_records.cc cli/input/line_source.cc cli/input/record_source.cc
    cli/input/retention.cc cli/input/setting_units.cc cli/input/start_position.cc
    cli/machine/config_file.cc cli/machine/local_node.cc cli/machine/system.cc
    cli/output/exit_code.cc cli/output/group_json.cc cli/output/json.cc cli/output/maintenance_json.cc cli/output/output.cc
    cli/output/partition_report.cc cli/output/partition_table.cc cli/output/record_format.cc cli/output/security_json.cc
    cli/output/sentences.cc cli/output/table.cc
    cli/parser/arguments.cc cli/parser/command.cc cli/parser/completion.cc cli/parser/help.cc cli/parser/manual.cc
    cli/parser/suggest.cc cli/parser/values.cc
    cli/recover/recover_act.cc cli/recover/recover_check.cc cli/recover/recover_file.cc cli/recover/recover_group.cc
    cli/recover/recover_plan.cc
    cli/settings/password.cc cli/settings/profile.cc cli/settings/security_settings.cc
    cli/status/catch_up_watch.cc
    cli/commands/compact_command.cc cli/commands/consume_latest.cc cli/input/latest_values.cc cli/output/compaction_report.cc
    cli/commands/consume_in_group.cc cli/commands/topic_alter_command.cc
  PUBLIC jangada_client
  PRIVATE CLI11::CLI11 OpenSSL::Crypto jangada_commit jangada_proto nlohmann_json::nlohmann_json yaml-cpp)
add_library(jangada_cli_status OBJECT cli/commands/status_command.cc cli/status/status_inquiry.cc)
target_link_libraries(jangada_cli_status PRIVATE jangada_options jangada_proto nlohmann_json::nlohmann_json)
target_precompile_headers(jangada_cli_status REUSE_FROM jangada_grpc_headers)
set_source_files_properties(cli/commands/status_command.cc cli/status/status_inquiry.cc PROPERTIES COMPILE_OPTIONS "${JANGADA_QUICK_TO_COMPILE}")
target_link_libraries(jangada_cli PRIVATE jangada_cli_status jangada_diagnosis)
jangada_library(jangada_cli_cert
  SOURCES cli/cert/authority.cc cli/commands/cert_command.cc cli/cert/folder.cc
  PUBLIC jangada_cli jangada_x509
  PRIVATE nlohmann_json::nlohmann_json)
set_source_files_properties(cli/commands/cert_command.cc PROPERTIES COMPILE_OPTIONS "${JANGADA_QUICK_TO_COMPILE}")
add_executable(jangada cli/main.cc)
target_link_libraries(jangada PRIVATE jangada_options jangada_cli jangada_cli_cert PkgConfig::JANGADA_ABSL_SYNC ${JANGADA_ALLOCATOR})
target_precompile_headers(jangada REUSE_FROM jangada_std_headers)
# They run once a command, and optimising the templates of their libraries would take most of their time to compile.
set_source_files_properties(cli/commands/quota_command.cc cli/parser/arguments.cc cli/output/group_json.cc cli/output/maintenance_json.cc cli/recover/recover_file.cc cli/output/security_json.cc cli/output/transaction_json.cc PROPERTIES COMPILE_OPTIONS "${JANGADA_QUICK_TO_COMPILE}")
