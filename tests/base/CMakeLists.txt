jangada_test(base_test SOURCES base_test.cc cancellation_token_test.cc gather_test.cc memory_budget_test.cc LIBS jangada_base)
jangada_test(latency_histogram_test SOURCES latency_histogram_test.cc LIBS jangada_base)
jangada_test(murmur2_test SOURCES murmur2_test.cc LIBS jangada_base)
jangada_test(typed_text_test SOURCES host_port_test.cc hosts_file_test.cc printable_test.cc saved_text_test.cc
  subject_spelling_test.cc LIBS jangada_base)
jangada_test(shard_test SOURCES shard_test.cc thread_executor_test.cc LIBS jangada_threads)
jangada_test(log_rate_limiter_test SOURCES descriptors_test.cc exit_guard_test.cc log_rate_limiter_test.cc LIBS jangada_log)
jangada_test(containers_test SOURCES containers_test.cc LIBS jangada_base)
jangada_test(workers_test SOURCES workers_test.cc LIBS jangada_threads jangada_workers jangada_log)
