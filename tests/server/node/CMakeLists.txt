# Real nodes in one process, for the tests of the APIs.
jangada_library(jangada_memory_cluster
  SOURCES memory_cluster.cc memory_network.cc ../broker/broker_interceptor.cc
  PUBLIC jangada_node_services jangada_mem_log_store jangada_record_batch jangada_threads
  PRIVATE jangada_log)
jangada_test(memory_cluster_test SOURCES empty_node_test.cc memory_cluster_test.cc LIBS jangada_memory_cluster)

jangada_test(node_parts_test SOURCES checks/checks_test.cc peers/catch_up_notice_test.cc process/memory_trimmer_test.cc identity/saved_identity_test.cc LIBS jangada_node)
jangada_test(clock_watch_test SOURCES peers/clock_watch_test.cc LIBS jangada_node_services jangada_test_cluster)
jangada_test(eraser_test SOURCES upkeep/eraser_test.cc LIBS jangada_node_services jangada_test_cluster)
jangada_test(scrubber_test SOURCES upkeep/scrubber_test.cc LIBS jangada_node_services jangada_test_cluster)
jangada_test(rollback_guard_test SOURCES identity/rollback_guard_test.cc LIBS jangada_node_services jangada_test_cluster)
jangada_test(stop_obstacle_test SOURCES drain/stop_obstacle_test.cc LIBS jangada_node_services)
jangada_test(catch_up_check_test SOURCES checks/catch_up_check_test.cc LIBS jangada_node_services jangada_test_cluster)
jangada_test(positional_messages_test SOURCES positional_messages_test.cc LIBS jangada_node_services)
jangada_test(async_logger_test SOURCES process/async_logger_test.cc LIBS jangada_async_logger)
jangada_test(peer_dispatcher_test SOURCES peers/peer_directory_test.cc peers/peer_dispatcher_test.cc LIBS jangada_node_services)
jangada_test(fresh_node_test
  SOURCES fresh_node_test.cc ../../fuzz/instant_broker.cc
  LIBS jangada_grpc jangada_proto jangada_kafka_protocol jangada_record_batch PRECOMPILED jangada_grpc_test_headers)
jangada_test(monotonic_waits_test
  SOURCES process/monotonic_waits_test.cc LIBS jangada_monotonic_waits PkgConfig::JANGADA_ABSL_SYNC)
