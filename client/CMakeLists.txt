# What speaks gRPC is compiled by itself, with its heavy headers ready.
add_library(jangada_client_grpc OBJECT grpc_cluster_config.cc grpc_maintenance.cc grpc_security.cc grpc_trash.cc
  grpc_auth.cc grpc_calls.cc grpc_channels.cc grpc_produce_stream.cc grpc_recovery.cc grpc_views.cc grpc_wire.cc)
target_link_libraries(jangada_client_grpc PRIVATE jangada_options jangada_proto)

find_package(OpenSSL REQUIRED)
jangada_library(jangada_client
  SOURCES client.cc consumer.cc consumer_impl.cc
    identity_source.cc intake.cc metadata.cc node_ring.cc options.cc partition_queue.cc node_streams.cc producer.cc producer_impl.cc read_ahead.cc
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
  SOURCES cli/arguments.cc cli/bench.cc cli/bench_consume.cc cli/bench_options.cc cli/bench_produce.cc
    cli/balance_command.cc cli/balance_plan.cc cli/maintenance_json.cc cli/moves.cc
    cli/cluster_commands.cc cli/cluster_status.cc cli/command.cc cli/command_line.cc cli/completion.cc cli/consume_command.cc cli/context.cc
    cli/docs.cc cli/exit_code.cc cli/group_commands.cc cli/catch_up_watch.cc cli/health.cc cli/help.cc cli/json.cc cli/latency_percentiles.cc cli/line_source.cc
    cli/node_commands.cc cli/offsets_command.cc cli/output.cc cli/partition_commands.cc cli/partition_table.cc cli/produce_command.cc
    cli/producing.cc cli/profile.cc cli/profile_commands.cc cli/recover_act.cc cli/recover_command.cc cli/recover_file.cc cli/recover_plan.cc
    cli/config_commands.cc cli/json_records.cc cli/record_source.cc cli/trash_commands.cc
    cli/password.cc cli/security_settings.cc cli/whoami_command.cc
    cli/acl_arguments.cc cli/acl_commands.cc cli/security_json.cc cli/user_commands.cc
    cli/record_format.cc cli/sentences.cc cli/start_position.cc
    cli/stop_signal.cc cli/suggest.cc cli/table.cc cli/topic_commands.cc cli/values.cc cli/wait_command.cc
  PUBLIC jangada_client
  PRIVATE CLI11::CLI11 OpenSSL::Crypto jangada_proto nlohmann_json::nlohmann_json yaml-cpp)
target_sources(jangada_cli PRIVATE cli/machine/config_file.cc cli/machine/join_command.cc cli/machine/listen_command.cc
  cli/machine/local_node.cc cli/machine/system.cc)
set_source_files_properties(cli/sentences.cc PROPERTIES COMPILE_DEFINITIONS JANGADA_VERSION="${PROJECT_VERSION}")
add_library(jangada_cli_status OBJECT cli/status_command.cc cli/status_inquiry.cc)
target_link_libraries(jangada_cli_status PRIVATE jangada_options jangada_proto nlohmann_json::nlohmann_json)
target_precompile_headers(jangada_cli_status REUSE_FROM jangada_grpc_headers)
set_source_files_properties(cli/status_command.cc cli/status_inquiry.cc PROPERTIES COMPILE_OPTIONS -Og)
target_link_libraries(jangada_cli PRIVATE jangada_cli_status jangada_diagnosis)
jangada_library(jangada_cli_cert
  SOURCES cli/cert/authority.cc cli/cert/commands.cc cli/cert/folder.cc
  PUBLIC jangada_cli jangada_x509
  PRIVATE nlohmann_json::nlohmann_json)
set_source_files_properties(cli/cert/commands.cc PROPERTIES COMPILE_OPTIONS -Og)
add_executable(jangada cli/main.cc)
target_link_libraries(jangada PRIVATE jangada_options jangada_cli jangada_cli_cert)
target_precompile_headers(jangada REUSE_FROM jangada_std_headers)
# They run once a command, and optimising the templates of their libraries would take most of their time to compile.
set_source_files_properties(cli/arguments.cc cli/maintenance_json.cc cli/recover_file.cc cli/security_json.cc PROPERTIES COMPILE_OPTIONS -Og)
