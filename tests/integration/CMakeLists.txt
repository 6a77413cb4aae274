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
jangada_test(grpc_groups_test SOURCES grpc_groups_test.cc LIBS jangada_integration jangada_proto
  PRECOMPILED jangada_grpc_test_headers TIMEOUT 240 LABELS integration)
target_compile_definitions(watch_test PRIVATE JANGADA_SOURCE_DIR="${CMAKE_SOURCE_DIR}")

# The command line as people and scripts use it, and what the cluster answers to mistakes.
add_test(NAME cli_integration_test COMMAND python3 ${CMAKE_CURRENT_SOURCE_DIR}/cli_test.py)
add_test(NAME mistakes_test COMMAND python3 ${CMAKE_CURRENT_SOURCE_DIR}/mistakes_test.py)
set_tests_properties(cli_integration_test mistakes_test PROPERTIES TIMEOUT 300 LABELS integration
  ENVIRONMENT "JANGADA_BIN=${CMAKE_RUNTIME_OUTPUT_DIRECTORY}")
if(NOT JANGADA_ASAN)  # whose allocator keeps what is freed
  add_test(NAME garbage_test COMMAND python3 ${CMAKE_CURRENT_SOURCE_DIR}/garbage_test.py)
  set_tests_properties(garbage_test PROPERTIES TIMEOUT 120 LABELS integration
    ENVIRONMENT "JANGADA_BIN=${CMAKE_RUNTIME_OUTPUT_DIRECTORY}")
endif()

# Several Kafka listeners, with TLS and SASL.
add_test(NAME kafka_listeners_test COMMAND python3 ${CMAKE_CURRENT_SOURCE_DIR}/kafka_listeners_test.py)
set_tests_properties(kafka_listeners_test PROPERTIES TIMEOUT 300 LABELS integration
  ENVIRONMENT "JANGADA_BIN=${CMAKE_RUNTIME_OUTPUT_DIRECTORY}")

# A follower behind a slow line, and nodes that were all stopped for a while.
add_test(NAME slow_line_test COMMAND python3 ${CMAKE_CURRENT_SOURCE_DIR}/slow_line_test.py)
add_test(NAME stopped_nodes_test COMMAND python3 ${CMAKE_CURRENT_SOURCE_DIR}/stopped_nodes_test.py)
set_tests_properties(slow_line_test stopped_nodes_test PROPERTIES TIMEOUT 300 LABELS integration RUN_SERIAL TRUE SKIP_RETURN_CODE 77
  ENVIRONMENT "JANGADA_BIN=${CMAKE_RUNTIME_OUTPUT_DIRECTORY}")

# What jangada status says. With JANGADA_RELEASED=FOLDER in its environment also of that release's nodes.
add_test(NAME status_test COMMAND python3 ${CMAKE_CURRENT_SOURCE_DIR}/status_test.py)
set_tests_properties(status_test PROPERTIES TIMEOUT 300 LABELS integration
  ENVIRONMENT "JANGADA_BIN=${CMAKE_RUNTIME_OUTPUT_DIRECTORY}")

# Deleted topics, options of the whole cluster, users and ACLs, and copies through JSON: these run beside other tests.
foreach(test trash_test cluster_config_test access_control_test produce_json_test)
  add_test(NAME ${test} COMMAND python3 ${CMAKE_CURRENT_SOURCE_DIR}/${test}.py)
  set_tests_properties(${test} PROPERTIES TIMEOUT 300 LABELS integration
    ENVIRONMENT "JANGADA_BIN=${CMAKE_RUNTIME_OUTPUT_DIRECTORY}")
endforeach()

# TLS on the gRPC, peer and HTTP ports, and the files behind it.
foreach(test tls_files_test tls_ports_test)
  add_test(NAME ${test} COMMAND python3 ${CMAKE_CURRENT_SOURCE_DIR}/${test}.py)
  set_tests_properties(${test} PROPERTIES TIMEOUT 300 LABELS integration
    ENVIRONMENT "JANGADA_BIN=${CMAKE_RUNTIME_OUTPUT_DIRECTORY}")
endforeach()

# Nodes that are drained, added and replaced.
foreach(case Drain Growth Shrink Replacement)
  string(TOLOWER balance_${case}_test name)
  add_test(NAME ${name} COMMAND python3 ${CMAKE_CURRENT_SOURCE_DIR}/balance_test.py ${case}Test)
  set_tests_properties(${name} PROPERTIES TIMEOUT 240 LABELS integration ENVIRONMENT "JANGADA_BIN=${CMAKE_RUNTIME_OUTPUT_DIRECTORY}")
endforeach()

# A cluster is closed node by node (with JANGADA_RELEASED=FOLDER after an upgrade from that release), its certificates
# are replaced, and strangers come to its ports.
foreach(test closing_test renewal_test strangers_test)
  add_test(NAME ${test} COMMAND python3 ${CMAKE_CURRENT_SOURCE_DIR}/${test}.py)
  set_tests_properties(${test} PROPERTIES TIMEOUT 300 LABELS integration
    ENVIRONMENT "JANGADA_BIN=${CMAKE_RUNTIME_OUTPUT_DIRECTORY};JANGADA_SANITIZED=$<OR:$<BOOL:${JANGADA_ASAN}>,$<BOOL:${JANGADA_TSAN}>>")
endforeach()

# Disks that are lost for good, and folders that are put back from copies.
add_test(NAME recover_test COMMAND python3 ${CMAKE_CURRENT_SOURCE_DIR}/recover_test.py)
add_test(NAME restore_test COMMAND python3 ${CMAKE_CURRENT_SOURCE_DIR}/restore_test.py)
set_tests_properties(recover_test restore_test PROPERTIES TIMEOUT 300 LABELS integration
  ENVIRONMENT "JANGADA_BIN=${CMAKE_RUNTIME_OUTPUT_DIRECTORY}")

# From the first release to this one, and back. With JANGADA_RELEASED=FOLDER in its environment also with that release's programs.
add_test(NAME upgrade_test COMMAND python3 ${CMAKE_CURRENT_SOURCE_DIR}/upgrade_test.py)
set_tests_properties(upgrade_test PROPERTIES TIMEOUT 400 LABELS integration
  ENVIRONMENT "JANGADA_BIN=${CMAKE_RUNTIME_OUTPUT_DIRECTORY}")
