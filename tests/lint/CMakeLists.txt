# The rules of include and style as tests: fast, over the sources and the core's library.
add_test(NAME lint_test COMMAND python3 ${CMAKE_CURRENT_SOURCE_DIR}/lint_test.py)
set_tests_properties(lint_test PROPERTIES TIMEOUT 60)

# The first run installs ruff and mypy. Once is enough: not in sanitized builds.
if(NOT JANGADA_ASAN AND NOT JANGADA_TSAN)
  add_test(NAME standard_linters_test COMMAND python3 ${CMAKE_CURRENT_SOURCE_DIR}/standard_linters_test.py)
  set_tests_properties(standard_linters_test PROPERTIES TIMEOUT 300 LABELS slow)
  add_test(NAME clang_tidy_new_files_test COMMAND python3 ${CMAKE_CURRENT_SOURCE_DIR}/clang_tidy_new_files_test.py)
  set_tests_properties(clang_tidy_new_files_test PROPERTIES TIMEOUT 1500 RUN_SERIAL TRUE LABELS slow
    ENVIRONMENT JANGADA_BUILD=${CMAKE_BINARY_DIR})
endif()

if(TARGET jangada_raft)
  add_test(NAME core_symbols_test
    COMMAND python3 ${CMAKE_CURRENT_SOURCE_DIR}/core_symbols_test.py
      $<TARGET_FILE:jangada_raft> $<TARGET_FILE:jangada_base>)
  set_tests_properties(core_symbols_test PROPERTIES TIMEOUT 60)
endif()
