# What one user can do to the others.
add_executable(costly_requests costly_requests.cc)
target_link_libraries(costly_requests PRIVATE jangada_options jangada_kafka_protocol jangada_record_batch)
target_compile_options(costly_requests PRIVATE -O1 -g0)
if(NOT JANGADA_ASAN AND NOT JANGADA_TSAN)  # which multiply the processor time of a turn, and the memory
  jangada_python_test(throttled_test PYTHON /usr/bin/python3 TIMEOUT 300 LABELS integration)
  jangada_python_test(costly_requests_test PYTHON /usr/bin/python3 TIMEOUT 900 LABELS integration)
endif()
jangada_python_test(shares_test PYTHON /usr/bin/python3 TIMEOUT 400 LABELS integration)
