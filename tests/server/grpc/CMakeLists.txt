# One executable: gRPC is slow to link, and the files share a fixture.
jangada_test(grpc_api_test
  SOURCES
    admin_service_test.cc arguments_test.cc call_meter_test.cc consume_call_test.cc convert_test.cc cutting_proxy.cc
    group_member_test.cc group_service_test.cc grpc_server_test.cc log_service_test.cc partition_health_test.cc produce_stream_test.cc
    recovery_service_test.cc forwarding_broker_test.cc standard_services_test.cc status_map_test.cc
  LIBS jangada_consumer_protocol jangada_grpc jangada_memory_cluster jangada_log_level jangada_proto jangada_log
  TIMEOUT 240 PRECOMPILED jangada_grpc_test_headers)

# Debian's own Python, which sees Debian's gRPC.
jangada_python_test(grpc_access_test FILE access_test.py PYTHON /usr/bin/python3 TIMEOUT 400 LABELS integration)
jangada_python_test(grpc_large_input_test FILE large_input_test.py PYTHON /usr/bin/python3 TIMEOUT 200 LABELS integration)
