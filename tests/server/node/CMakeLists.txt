# Real nodes in one process, for the tests of the APIs.
jangada_library(jangada_memory_cluster COLD
  SOURCES memory_cluster.cc memory_network.cc ../broker/broker_interceptor.cc
  PUBLIC jangada_node_services jangada_mem_log_store jangada_record_batch jangada_threads
  PRIVATE jangada_log)

jangada_test(node_tests
  SOURCES busy_shards_test.cc memory_cluster_test.cc process/async_logger_test.cc
  LIBS jangada_async_logger jangada_memory_cluster jangada_s3_under_test)
jangada_test_without_tsan(node_tests
  SOURCES checks/catch_up_check_test.cc checks/checks_test.cc drain/stop_obstacle_test.cc empty_node_test.cc
    fresh_node_test.cc identity/rollback_guard_test.cc identity/saved_identity_test.cc node_sizes_test.cc
    peers/clock_watch_test.cc peers/peer_directory_test.cc peers/peer_dispatcher_test.cc
    peers/cut_off_watch_test.cc peers/link_watch_test.cc peers/status_publisher_test.cc
    positional_messages_test.cc process/memory_trimmer_test.cc upkeep/eraser_test.cc
    upkeep/scrubber_test.cc identity/second_cluster_guard_test.cc ../../fuzz/instant_broker.cc
  LIBS jangada_grpc jangada_kafka_protocol jangada_memory_cluster jangada_monotonic_waits jangada_node jangada_proto
    jangada_test_cluster)
if(JANGADA_REPLACE_ABSEIL_SEMAPHORE)
  jangada_test_without_tsan(node_tests SOURCES process/monotonic_waits_test.cc)
endif()
