# What is quick to check of the packages, without root. scripts/package.sh --test installs them (acceptance.py).
set(tests join_test service_manager_test)
if(NOT JANGADA_ASAN AND NOT JANGADA_TSAN)
  list(APPEND tests contents_test python_package_test)
endif()
foreach(test IN LISTS tests)
  jangada_python_test(${test} TIMEOUT 600 LABELS packages)
endforeach()

# The installed Python package at work. Together these take many minutes, so each file has its own time limit and report.
if(TEST python_package_test)
  set_tests_properties(python_package_test PROPERTIES FIXTURES_SETUP python_package)
  foreach(cases client consumer deployment failure model producer security service token token_source transaction worker)
    jangada_python_test(python_${cases}_test FILE python_${cases}_cases.py
      PYTHON ${CMAKE_SOURCE_DIR}/build/python-tools/bin/python TIMEOUT 300 LABELS packages)
    set_tests_properties(python_${cases}_test PROPERTIES FIXTURES_REQUIRED python_package)
  endforeach()
endif()
