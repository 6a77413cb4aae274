# What is installed, and what the docs show: taken from there and run. Most work on one installation, which the first
# test makes. Sanitized builds are left out: what is built against them would have to be sanitized too.
if(NOT JANGADA_ASAN AND NOT JANGADA_TSAN)
  foreach(test install_test examples_test grpc_page_test kafka_examples_test readme_test)
    # They install tools the first time.
    jangada_python_test(${test} BIN ${CMAKE_BINARY_DIR}/installed/bin TIMEOUT 600 LABELS docs
      ENVIRONMENT JANGADA_BUILD=${CMAKE_BINARY_DIR} JANGADA_INSTALLED=${CMAKE_BINARY_DIR}/installed)
  endforeach()
  set_tests_properties(install_test PROPERTIES FIXTURES_SETUP installed)
  set_tests_properties(examples_test grpc_page_test kafka_examples_test readme_test
    PROPERTIES FIXTURES_REQUIRED installed)
  set_tests_properties(grpc_page_test PROPERTIES TIMEOUT 1200)  # the first run compiles grpcurl, beside other tests

  jangada_python_test(go_example_test TIMEOUT 600 LABELS docs)
  jangada_python_test(pages_test TIMEOUT 60)
  jangada_python_test(tutorial_test FILE ../fixture/python_clients.py ARGS ${CMAKE_CURRENT_SOURCE_DIR}/tutorial_test.py
    TIMEOUT 600 LABELS docs ENVIRONMENT JANGADA_BUILD=${CMAKE_BINARY_DIR})
endif()
