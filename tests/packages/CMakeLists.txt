# What is quick to check of the packages, without root. scripts/package.sh --test installs them (acceptance.py).
set(tests join_test service_manager_test)
if(NOT JANGADA_ASAN AND NOT JANGADA_TSAN)
  list(APPEND tests contents_test python_package_test)
endif()
foreach(test IN LISTS tests)
  add_test(NAME ${test} COMMAND python3 ${CMAKE_CURRENT_SOURCE_DIR}/${test}.py)
  set_tests_properties(${test}
    PROPERTIES ENVIRONMENT "JANGADA_BIN=${CMAKE_RUNTIME_OUTPUT_DIRECTORY}" TIMEOUT 600 LABELS packages)
endforeach()
