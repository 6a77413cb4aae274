# The C++ library and the command line. The slow ones call real gRPC services at the nodes of a cluster in memory.
jangada_test(client_tests
  SOURCES cli/balance/balance_plan_test.cc cli/balance/balance_property_test.cc cli/balance/move_window_test.cc
    cli/bench/bench_test.cc cli/cli_test.cc cli/command_line_test.cc
    cli/compaction_test.cc cli/dev/dev_test.cc cli/input/key_index_test.cc cli/input/setting_units_test.cc
    cli/output/partition_report_test.cc cli/output/record_json_test.cc cli/output/record_output_test.cc
    cli/parser/arguments_test.cc cli/parser/completion_test.cc
    cli/parser/suggest_test.cc cli/parser/values_test.cc cli/recover/recover_plan_test.cc
    cli/recover/recover_survey_test.cc cli/settings/profile_test.cc
    cli/status/catch_up_watch_test.cc cli/stream_commands_test.cc client_test.cc consumer_assignment_test.cc
    consumer_test.cc mirror/broker_views_test.cc mirror/copy_test.cc mirror/queue_copy_test.cc mirror/source_options_test.cc
    producer/partition_queue_test.cc producer_test.cc
    queues/delivery_ledger_test.cc refusal_test.cc routing/metadata_backoff_test.cc rpc/token_cache_test.cc
    throttled_producer_test.cc tls_exit_test.cc tokens/token_keeper_test.cc tokens/token_source_test.cc
    transactional_producer_test.cc wire/produce_request_test.cc wire/send_window_test.cc ../server/grpc/cutting_proxy.cc
  LIBS jangada_cli jangada_cli_apply jangada_cli_dev jangada_client jangada_diagnosis jangada_grpc jangada_log jangada_memory_cluster
    jangada_mirror jangada_proto jangada_quotas jangada_security nlohmann_json::nlohmann_json OpenSSL::SSL
  PRECOMPILED jangada_grpc_test_headers
  SLOW Client*Test.* ConsumerAssignmentTest.* StreamCommandsTest.* ThrottledProducerTest.* TransactionTest.*)
target_compile_definitions(client_tests PRIVATE JANGADA_SOURCE_DIR="${CMAKE_SOURCE_DIR}")

jangada_test(rpc_tests
  SOURCES rpc/calls_test.cc rpc/linked_libraries_test.cc
  LIBS jangada_client jangada_proto
  PRECOMPILED jangada_grpc_test_headers)

# tests/integration/cli_test.py runs every command against real nodes.
jangada_python_test(cli_manual_test FILE cli/manual_test.py)
jangada_python_test(cli_zsh_test FILE cli/zsh_test.py)
jangada_python_test(cli_credentials_test FILE cli/credentials_test.py LABELS integration extended)
jangada_python_test(cli_keys_test FILE cli/keys_test.py LABELS integration downloads)
jangada_python_test(cli_leader_change_test FILE cli/leader_change_test.py LABELS integration)
jangada_python_test(cli_new_node_test FILE cli/new_node_test.py LABELS integration)
jangada_python_test(cli_wait_test FILE cli/wait_test.py LABELS integration)
