# tests of client
jangada_test(metadata_backoff_test SOURCES routing/metadata_backoff_test.cc LIBS jangada_client)
jangada_test(partition_queue_test SOURCES producer/partition_queue_test.cc wire/send_window_test.cc LIBS jangada_client)
jangada_test(grpc_produce_request_test SOURCES wire/produce_request_test.cc LIBS jangada_client jangada_proto
  PRECOMPILED jangada_grpc_test_headers)
jangada_test(delivery_ledger_test SOURCES queues/delivery_ledger_test.cc LIBS jangada_client)
jangada_test(token_cache_test SOURCES rpc/token_cache_test.cc tokens/token_keeper_test.cc tokens/token_source_test.cc
  LIBS jangada_client)

# Against real gRPC services at the nodes of a cluster in memory.
jangada_test(client_test
  SOURCES
    client_test.cc consumer_assignment_test.cc consumer_test.cc producer_test.cc cli/stream_commands_test.cc
    throttled_producer_test.cc transactional_producer_test.cc ${CMAKE_SOURCE_DIR}/tests/server/grpc/cutting_proxy.cc
  LIBS jangada_cli jangada_client jangada_quotas jangada_grpc jangada_memory_cluster jangada_proto jangada_log
  TIMEOUT 240 PRECOMPILED jangada_grpc_test_headers)
jangada_test(client_refusal_test SOURCES refusal_test.cc
  LIBS jangada_client jangada_grpc jangada_memory_cluster jangada_proto jangada_security jangada_log
  PRECOMPILED jangada_grpc_test_headers)
add_subdirectory(cli)
set_tests_properties(client_test PROPERTIES LABELS slow)
jangada_test(tls_exit_test SOURCES tls_exit_test.cc LIBS jangada_client OpenSSL::SSL)
jangada_test(mirror_client_test SOURCES mirror/copy_test.cc mirror/source_options_test.cc LIBS jangada_mirror
  PRECOMPILED jangada_grpc_test_headers)
