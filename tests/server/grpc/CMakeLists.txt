# One executable: gRPC is slow to link, and the files share a fixture.
jangada_test(grpc_api_test
  SOURCES
    admin/admin_service_test.cc call/arguments_test.cc call/call_meter_test.cc log/consume_call_test.cc call/convert_test.cc cutting_proxy.cc
    groups/group_member_test.cc groups/group_service_test.cc grpc_server_test.cc log/log_service_test.cc ../reports/partition_health_test.cc log/produce_stream_test.cc
    admin/recovery_service_test.cc forwarding/forwarding_broker_test.cc standard_services_test.cc call/status_map_test.cc
  LIBS jangada_consumer_protocol jangada_grpc jangada_memory_cluster jangada_log_level jangada_proto jangada_log
  TIMEOUT 240 PRECOMPILED jangada_grpc_test_headers)

# Debian's own Python, which sees Debian's gRPC.
add_test(NAME grpc_access_test COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/access_test.py)
set_tests_properties(grpc_access_test PROPERTIES TIMEOUT 400 LABELS integration
  ENVIRONMENT "JANGADA_BIN=${CMAKE_RUNTIME_OUTPUT_DIRECTORY}")

add_test(NAME grpc_large_input_test COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/large_input_test.py)
set_tests_properties(grpc_large_input_test PROPERTIES TIMEOUT 200 LABELS integration
  ENVIRONMENT "JANGADA_BIN=${CMAKE_RUNTIME_OUTPUT_DIRECTORY}")
