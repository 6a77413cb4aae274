# What one user can do to the others.
add_executable(costly_requests costly_requests.cc)
target_link_libraries(costly_requests PRIVATE jangada_options jangada_kafka_protocol jangada_record_batch)
jangada_cold(costly_requests jangada_std_headers)
if(NOT JANGADA_SANITIZED)  # sanitizers multiply the processor time of a turn, and the memory
  jangada_python_test(throttled_test LABELS integration extended)
  jangada_python_test(costly_requests_test LABELS integration extended LONG)
endif()
jangada_python_test(shares_test LABELS integration extended)
