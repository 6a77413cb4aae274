# tests of server/kafka
jangada_test(kafka_codec_test
  SOURCES protocol/codec_test.cc protocol/errors_test.cc net/frame_cutter_test.cc heads_test.cc messages_test.cc
  LIBS jangada_kafka)
jangada_test(kafka_api_test
  SOURCES
    dispatcher_test.cc net/listener_limits_test.cc net/listener_test.cc
    handlers/00_produce_test.cc handlers/01_fetch_test.cc handlers/admin_test.cc handlers/groups_test.cc
    handlers/nearest_replica_test.cc handlers/newer_versions_test.cc
    handlers/quotas_test.cc handlers/topics_test.cc handlers/transaction_codes_test.cc handlers/transactions_test.cc
  LIBS jangada_kafka jangada_memory_cluster)
jangada_test(kafka_access_test
  SOURCES access/connection_test.cc access/guards_test.cc net/handshake_slots_test.cc ../../fuzz/instant_broker.cc
  LIBS jangada_kafka_protocol jangada_record_batch)
foreach(test kafka_codec_test kafka_api_test)
  target_compile_definitions(${test} PRIVATE KAFKA_GOLDEN="${CMAKE_CURRENT_SOURCE_DIR}/golden")
endforeach()
