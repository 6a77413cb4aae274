# The rules of include and style as tests: fast, over the sources and the core's library.
jangada_python_test(lint_test TIMEOUT 60)

# The first run installs ruff and mypy. Once is enough: not in sanitized builds.
if(NOT JANGADA_ASAN AND NOT JANGADA_TSAN)
  jangada_python_test(standard_linters_test TIMEOUT 300 LABELS slow)
  jangada_python_test(clang_tidy_new_files_test TIMEOUT 2400 LABELS slow ENVIRONMENT JANGADA_BUILD=${CMAKE_BINARY_DIR})
  set_tests_properties(clang_tidy_new_files_test PROPERTIES RUN_SERIAL TRUE)
endif()

if(TARGET jangada_raft)
  jangada_python_test(core_symbols_test ARGS $<TARGET_FILE:jangada_raft> $<TARGET_FILE:jangada_base> TIMEOUT 60)
endif()
