jangada_test(base_tests
  SOURCES base_test.cc cancellation_token_test.cc containers_test.cc demand_shares_test.cc descriptors_test.cc
    exit_guard_test.cc gather_test.cc host_port_test.cc hosts_file_test.cc latency_histogram_test.cc lifetime_test.cc
    log_rate_limiter_test.cc loopback_test.cc memory_budget_test.cc murmur2_test.cc printable_test.cc
    shard_test.cc steps_test.cc subject_spelling_test.cc text_test.cc thread_executor_test.cc workers_test.cc
  LIBS jangada_base jangada_log jangada_threads jangada_workers)
target_compile_definitions(base_tests PRIVATE LOOPBACK_HOSTS="${CMAKE_CURRENT_SOURCE_DIR}/loopback_hosts.txt")
