# What is quick to check of the packages, without root. scripts/package.sh --test installs them (acceptance.py).
set(tests join_test service_manager_test)
if(NOT JANGADA_ASAN AND NOT JANGADA_TSAN)
  list(APPEND tests contents_test python_package_test)
endif()
foreach(test IN LISTS tests)
  jangada_python_test(${test} TIMEOUT 600 LABELS packages)
endforeach()
