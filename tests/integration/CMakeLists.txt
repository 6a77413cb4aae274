# Real jangada-server processes on free ports, in temporary folders. Each file opens with what it tests.
add_library(jangada_integration STATIC load.cc server_process.cc test_cluster.cc)
target_link_libraries(jangada_integration PUBLIC jangada_client PRIVATE jangada_options jangada_test_options GTest::gmock)
target_precompile_headers(jangada_integration REUSE_FROM jangada_test_headers)
target_compile_definitions(jangada_integration PRIVATE JANGADA_SERVER="$<TARGET_FILE:jangada-server>")

jangada_test(integration_tests
  SOURCES bootstrap_node_test.cc bounded_poll_test.cc cluster_test.cc disk_test.cc failed_records_test.cc group_consumer_test.cc
    grpc_groups_test.cc library_test.cc membership_test.cc queue_worker_test.cc refusal_test.cc watch_test.cc
  LIBS jangada_integration jangada_proto metrics_judges raw_http_client
  PRECOMPILED jangada_grpc_test_headers
  LABELS integration
  EXTENDED BootstrapNodeTest.* DiskTest.* WatchTest.*)
target_compile_definitions(integration_tests PRIVATE JANGADA_SOURCE_DIR="${CMAKE_SOURCE_DIR}")

# The default run has each feature once. The command line's test adds queues, restores, mirrors and logins.
jangada_python_test(cli_integration_test FILE cli_test.py LABELS integration LONG)
jangada_python_test(compaction_integration_test FILE compaction_test.py LABELS integration)
jangada_python_test(transactions_integration_test FILE transactions_test.py LABELS integration)
jangada_python_test(cut_links_test LABELS integration downloads)
jangada_python_test(dev_test FILE dev_test.py::LifeTest LABELS integration)
jangada_python_test(dev_signals_test FILE dev_test.py::SignalTest LABELS integration)
jangada_python_test(dev_options_test LABELS integration)
jangada_python_test(revoked_login_test LABELS integration)
jangada_python_test(default_retention_test LABELS integration downloads)
add_library(odd_machine SHARED odd_machine.cc)
set_target_properties(odd_machine PROPERTIES LIBRARY_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bin)
target_link_libraries(odd_machine PRIVATE jangada_options)
jangada_python_test(odd_machines_test LABELS integration extended)
jangada_python_test(balance_drain_test FILE balance_test.py::DrainTest LABELS integration)
foreach(test access_control cluster_config cut_off erase kafka_listeners libraries nearest_replica quota released_bucket
    new_cluster shard_threads status tls_ports trash upgrade)
  jangada_python_test(${test}_test LABELS integration)
endforeach()

jangada_python_test(dev_faults_test FILE dev_test.py::FaultTest LABELS integration extended)
jangada_python_test(second_cluster_test FILE second_cluster_test.py::RefusalTest LABELS integration)
jangada_python_test(second_cluster_variants_test FILE second_cluster_test.py::VariantsTest LABELS integration extended)

jangada_python_test(consent_test LABELS integration)
jangada_python_test(node_rules_test LABELS integration)
jangada_python_test(consume_pipe_test LABELS integration extended)

foreach(case Growth Bulk Shrink Replacement)
  string(TOLOWER balance_${case}_test name)
  jangada_python_test(${name} FILE balance_test.py::${case}Test LABELS integration extended)
endforeach()
foreach(test accepted_rules busy_stop caught_up client_side_status closing consume_group container damage grey_failures
    handshake_storm hosts_file last_copy mistakes overtaken_export produce_json reassignment_throttle recover renewal
    restore slips slow_line stopped_nodes strangers tls_files topic_compression typed_options withdrawn_revoke)
  jangada_python_test(${test}_test LABELS integration extended)
endforeach()
set_tests_properties(handshake_storm_test slow_line_test stopped_nodes_test PROPERTIES RUN_SERIAL TRUE)
if(NOT JANGADA_ASAN)  # these bound a node's memory, and its allocator keeps what is freed
  jangada_python_test(floods_test LABELS integration extended)
  jangada_python_test(garbage_test LABELS integration extended)
endif()

# With our Python package and librdkafka.
foreach(test first_steps late_end odd_records reused_sequences slow_transactions)
  jangada_python_test(${test}_test LABELS integration downloads)
endforeach()
