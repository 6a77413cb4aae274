# One executable: gRPC is slow to link, and the files share a fixture.
jangada_test(grpc_api_test
  SOURCES
    admin/admin_service_test.cc call/arguments_test.cc call/call_meter_test.cc log/consume_call_test.cc call/convert_test.cc cutting_proxy.cc
    intake/intake_test.cc groups/group_member_test.cc groups/incremental_member_test.cc groups/group_service_test.cc grpc_server_test.cc log/log_service_test.cc ../reports/partition_health_test.cc log/produce_stream_test.cc
    admin/recovery_service_test.cc forwarding/forwarding_broker_test.cc standard_services_test.cc call/status_map_test.cc
    log/quota_pacer_test.cc transactions/isolation_test.cc transactions/transaction_service_test.cc ../reports/transaction_report_test.cc
  LIBS jangada_consumer_protocol jangada_grpc jangada_memory_cluster jangada_log_level jangada_quotas jangada_proto jangada_log
  TIMEOUT 240 PRECOMPILED jangada_grpc_test_headers)

# Debian's own Python, which sees Debian's gRPC.
jangada_python_test(grpc_access_test FILE access_test.py PYTHON /usr/bin/python3 TIMEOUT 400 LABELS integration)
jangada_python_test(grpc_large_input_test FILE large_input_test.py PYTHON /usr/bin/python3 TIMEOUT 200 LABELS integration)
jangada_python_test(grpc_compression_test FILE compression_test.py PYTHON /usr/bin/python3 TIMEOUT 200 LABELS integration)
