# What is installed, and what the docs show: taken from there and run. Most work on one installation, which the first
# test makes. Sanitized builds are left out: what is built against them would have to be sanitized too.
if(NOT JANGADA_SANITIZED)
  set(installed ${CMAKE_BINARY_DIR}/installed/bin)
  jangada_python_test(install_test BIN ${installed} LABELS docs extended)
  set_tests_properties(install_test PROPERTIES FIXTURES_SETUP installed)
  foreach(test examples_test grpc_page_test kafka_examples_test readme_test)
    jangada_python_test(${test} BIN ${installed} LABELS docs downloads LONG)
    set_tests_properties(${test} PROPERTIES FIXTURES_REQUIRED installed)
  endforeach()

  jangada_python_test(go_example_test LABELS docs downloads)
  jangada_python_test(pages_test)
  jangada_python_test(readers_test LABELS docs downloads)
  jangada_python_test(recipes_test LABELS docs downloads)
  jangada_python_test(testing_page_test LABELS docs downloads)
  jangada_python_test(tutorial_test LABELS docs downloads)
endif()

jangada_test(reference_tests SOURCES reference_test.cc
  LIBS jangada_cluster jangada_dynamic_config jangada_grpc jangada_kafka jangada_monitoring jangada_proto
  PRECOMPILED jangada_grpc_test_headers)
target_compile_definitions(reference_tests PRIVATE JANGADA_SOURCE_DIR="${CMAKE_SOURCE_DIR}")
