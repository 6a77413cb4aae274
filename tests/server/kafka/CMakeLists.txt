jangada_test(kafka_tests
  SOURCES ../../fuzz/instant_broker.cc access/connection_test.cc access/guards_test.cc dispatcher_test.cc
    handlers/00_produce_test.cc handlers/01_fetch_test.cc handlers/admin_test.cc handlers/groups_test.cc
    handlers/nearest_replica_test.cc handlers/newer_versions_test.cc handlers/quotas_test.cc handlers/topics_test.cc
    handlers/transaction_codes_test.cc handlers/transactions_test.cc heads_test.cc messages_test.cc
    net/frame_cutter_test.cc net/handshake_queue_test.cc net/listener_crowds_test.cc net/listener_limits_test.cc
    net/listener_test.cc net/reply_budget_test.cc protocol/codec_test.cc protocol/errors_test.cc
  LIBS jangada_cli_cert jangada_kafka jangada_memory_cluster jangada_record_batch jangada_tls)
target_compile_definitions(kafka_tests PRIVATE KAFKA_GOLDEN="${CMAKE_CURRENT_SOURCE_DIR}/golden")
