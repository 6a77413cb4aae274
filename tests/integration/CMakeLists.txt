# tests of integration: real jangada-server processes on free ports, in temporary folders. They mostly wait, so they
# run beside other tests; those that need a quiet machine are RUN_SERIAL.
add_library(jangada_integration STATIC load.cc server_process.cc test_cluster.cc)
target_link_libraries(jangada_integration PUBLIC jangada_client PRIVATE jangada_options jangada_test_options GTest::gmock)
target_precompile_headers(jangada_integration REUSE_FROM jangada_test_headers)
if(TARGET jangada-server)
  target_compile_definitions(jangada_integration PRIVATE JANGADA_SERVER="$<TARGET_FILE:jangada-server>")
else()
  target_compile_definitions(jangada_integration PRIVATE JANGADA_SERVER="jangada-server")
endif()
foreach(test cluster_test disk_test membership_test refusal_test watch_test)
  jangada_test(${test} SOURCES ${test}.cc LIBS jangada_integration metrics_judges raw_http_client TIMEOUT 180 LABELS integration)
endforeach()
jangada_test(bootstrap_node_test SOURCES bootstrap_node_test.cc LIBS jangada_integration TIMEOUT 240 LABELS integration)
target_compile_definitions(bootstrap_node_test PRIVATE JANGADA_SOURCE_DIR="${CMAKE_SOURCE_DIR}")
jangada_test(grpc_groups_test SOURCES grpc_groups_test.cc LIBS jangada_integration jangada_proto
  PRECOMPILED jangada_grpc_test_headers TIMEOUT 240 LABELS integration)
jangada_test(library_test SOURCES group_consumer_test.cc library_test.cc LIBS jangada_integration TIMEOUT 240 LABELS integration)
jangada_test(queue_worker_test SOURCES queue_worker_test.cc LIBS jangada_integration jangada_proto TIMEOUT 240 LABELS integration)
target_compile_definitions(watch_test PRIVATE JANGADA_SOURCE_DIR="${CMAKE_SOURCE_DIR}")

# The command line as people and scripts use it, and what the cluster answers to mistakes.
jangada_python_test(cli_integration_test FILE cli_test.py TIMEOUT 450 LABELS integration)
jangada_python_test(consume_group_test TIMEOUT 300 LABELS integration)
jangada_python_test(withdrawn_revoke_test PYTHON /usr/bin/python3 TIMEOUT 200 LABELS integration)
jangada_python_test(typed_options_test TIMEOUT 300 LABELS integration)
jangada_python_test(odd_records_test FILE ../fixture/python_clients.py ARGS ${CMAKE_CURRENT_SOURCE_DIR}/odd_records_test.py
  TIMEOUT 400 LABELS integration)
jangada_python_test(mistakes_test TIMEOUT 300 LABELS integration)
if(NOT JANGADA_ASAN)  # whose allocator keeps what is freed
  jangada_python_test(garbage_test LABELS integration)
endif()

# Names in /etc/hosts while the name server is down.
jangada_python_test(hosts_file_test TIMEOUT 240 LABELS integration)

# A consumer reads at the follower in its rack.
jangada_python_test(nearest_replica_test TIMEOUT 300 LABELS integration)

# The health check, an empty disk that is refilled without a command, and a published port.
jangada_python_test(container_test TIMEOUT 400 LABELS integration)

# Several Kafka listeners, with TLS and SASL.
jangada_python_test(kafka_listeners_test TIMEOUT 300 LABELS integration)
jangada_python_test(shard_threads_test TIMEOUT 120 LABELS integration)

# A rule that a closed node accepts works, and its audit log has no gaps.
jangada_python_test(accepted_rules_test TIMEOUT 300 LABELS integration)

# A follower behind a slow line, nodes that were all stopped for a while, and a storm of TLS handshakes.
foreach(test slow_line_test stopped_nodes_test handshake_storm_test)
  jangada_python_test(${test} TIMEOUT 300 LABELS integration)
  set_tests_properties(${test} PROPERTIES RUN_SERIAL TRUE SKIP_RETURN_CODE 77)
endforeach()

# A node that gets heartbeats but no records.
jangada_python_test(caught_up_test TIMEOUT 300 LABELS integration)
set_tests_properties(caught_up_test PROPERTIES SKIP_RETURN_CODE 77)

# A node stops while its store is at work.
jangada_python_test(busy_stop_test TIMEOUT 300 LABELS integration)

# What jangada status says. With JANGADA_RELEASED=FOLDER in its environment also of that release's nodes.
jangada_python_test(status_test TIMEOUT 300 LABELS integration)

# Deleted topics, options of the whole cluster, users and ACLs, and copies through JSON: these run beside other tests.
foreach(test trash_test cluster_config_test access_control_test produce_json_test)
  jangada_python_test(${test} TIMEOUT 300 LABELS integration)
endforeach()

# Quotas from the command line to the metrics.
jangada_python_test(quota_test TIMEOUT 300 LABELS integration)

# Files that are written whole or not at all. With JANGADA_RELEASED=FOLDER that release's command line reads too.
jangada_python_test(transactions_integration_test FILE transactions_test.py TIMEOUT 300 LABELS integration)

# Compacted topics. With JANGADA_RELEASED=FOLDER that release's command line reads too.
jangada_python_test(compaction_integration_test FILE compaction_test.py TIMEOUT 300 LABELS integration)

# Settings that delete records, groups that miss them, and input that a topic refuses.
jangada_python_test(slips_test TIMEOUT 300 LABELS integration)

# TLS on the gRPC, peer and HTTP ports, and the files behind it.
foreach(test tls_files_test tls_ports_test)
  jangada_python_test(${test} TIMEOUT 300 LABELS integration)
endforeach()

# Nodes that are drained, added and replaced.
foreach(case Drain Growth Shrink Replacement)
  string(TOLOWER balance_${case}_test name)
  jangada_python_test(${name} FILE balance_test.py ARGS ${case}Test TIMEOUT 240 LABELS integration)
endforeach()

# A cluster is closed node by node (with JANGADA_RELEASED=FOLDER after an upgrade from that release), its certificates
# are replaced, and strangers come to its ports.
foreach(test closing_test renewal_test strangers_test)
  jangada_python_test(${test} TIMEOUT 300 LABELS integration)
endforeach()

# Producers that reuse sequence numbers, with our Python package and librdkafka.
jangada_python_test(reused_sequences_test FILE ../fixture/python_clients.py
  ARGS ${CMAKE_CURRENT_SOURCE_DIR}/reused_sequences_test.py TIMEOUT 400 LABELS integration)

# What a newcomer meets first with the command line.
jangada_python_test(first_steps_test FILE ../fixture/python_clients.py
  ARGS ${CMAKE_CURRENT_SOURCE_DIR}/first_steps_test.py TIMEOUT 400 LABELS integration)

# What status sees of a client's troubles, and floods at all ports (Debian's own Python, which sees Debian's gRPC).
jangada_python_test(client_side_status_test TIMEOUT 300 LABELS integration)
if(NOT JANGADA_ASAN)  # whose shadow memory counts in the limit
  jangada_python_test(floods_test PYTHON /usr/bin/python3 TIMEOUT 400 LABELS integration)
endif()

# Disks that are damaged or lost for good, and folders that are put back from copies, and records that must be gone.
foreach(test damage_test erase_test last_copy_test overtaken_export_test recover_test restore_test)
  jangada_python_test(${test} TIMEOUT 300 LABELS integration)
endforeach()

# The data folders of each release. With JANGADA_RELEASED=FOLDER in its environment also upgrades from that release's programs.
jangada_python_test(upgrade_test TIMEOUT 600 LABELS integration)
jangada_python_test(released_bucket_test TIMEOUT 400 LABELS integration)

# Nodes and groups that are slow or stuck, not down.
jangada_python_test(grey_failures_test TIMEOUT 400 LABELS integration)
