# What is installed, and what the docs show: taken from there and run. Most work on one installation, which the first
# test makes. Sanitized builds are left out: what is built against them would have to be sanitized too.
if(NOT JANGADA_ASAN AND NOT JANGADA_TSAN)
  set(environment
    "JANGADA_BUILD=${CMAKE_BINARY_DIR}"
    "JANGADA_INSTALLED=${CMAKE_BINARY_DIR}/installed"
    "JANGADA_BIN=${CMAKE_BINARY_DIR}/installed/bin")
  foreach(test install_test examples_test grpc_api_test kafka_examples_test readme_test)
    add_test(NAME ${test} COMMAND python3 ${CMAKE_CURRENT_SOURCE_DIR}/${test}.py)
    set_tests_properties(${test} PROPERTIES ENVIRONMENT "${environment}" TIMEOUT 300 LABELS docs)
  endforeach()
  set_tests_properties(install_test PROPERTIES FIXTURES_SETUP installed)
  set_tests_properties(examples_test grpc_api_test kafka_examples_test readme_test
    PROPERTIES FIXTURES_REQUIRED installed)
  set_tests_properties(grpc_api_test kafka_examples_test PROPERTIES TIMEOUT 600)  # they install tools the first time

  add_test(NAME pages_test COMMAND python3 ${CMAKE_CURRENT_SOURCE_DIR}/pages_test.py)
  set_tests_properties(pages_test
    PROPERTIES ENVIRONMENT "JANGADA_BIN=${CMAKE_BINARY_DIR}/bin" TIMEOUT 60 LABELS docs)
endif()
