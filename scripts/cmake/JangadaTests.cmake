# How tests are built and made known to ctest. One of three labels says when scripts/test.sh runs a test:
#
#   quick      always; a test that is given no label
#   standard   not with --quick; a test that is given `slow`, `integration` (it starts nodes), `docs` or `packages`
#   extended   only with --all, -R or -L; a test that is given `extended`, `downloads` or `browser`
#
# For `downloads` and `browser`, scripts/test.sh first installs what the test needs.
# The target `default_tests` builds all that the tests need which are not extended.

find_package(GTest REQUIRED)
include(GoogleTest)

# It detects a hang and nothing else: the slowest test takes less than a fifth of it on a slow, busy machine.
set(JANGADA_TEST_TIMEOUT 3000)
if(JANGADA_ASAN OR JANGADA_TSAN)
  set(JANGADA_SANITIZED 1)
  math(EXPR JANGADA_TEST_TIMEOUT "3 * ${JANGADA_TEST_TIMEOUT}")
else()
  set(JANGADA_SANITIZED 0)
endif()

set(JANGADA_PYTHON /usr/bin/python3 CACHE FILEPATH "The Python that has pytest and grpcio")
string(JOIN "," JANGADA_MISSING ${JANGADA_MISSING_LIBRARIES})

add_custom_target(default_tests)
add_dependencies(default_tests jangada jangada-server)

# Tests are compiled more often than their own code runs: without optimisation, in half the time. With a sanitizer's
# checks -Og compiles faster still.
add_library(jangada_test_options INTERFACE)
if(JANGADA_SANITIZED)
  target_compile_options(jangada_test_options INTERFACE -Og)
elseif(NOT JANGADA_FUZZ)
  target_compile_options(jangada_test_options INTERFACE -O0)
endif()

set(test_headers ${std_headers} <filesystem> <fstream> <future> <gmock/gmock.h> <gtest/gtest.h>)
jangada_precompiled(jangada_test_headers HEADERS ${test_headers} LIBS jangada_test_options GTest::gmock)
jangada_precompiled(jangada_grpc_test_headers
  HEADERS ${test_headers} ${grpc_headers} LIBS jangada_test_options jangada_proto GTest::gmock)

# jangada_labels(RESULT LABELS...): these labels, and the one of the three above that follows from them.
function(jangada_labels result)
  if(NOT ARGN)
    set(tier quick)
  elseif(ARGN MATCHES "extended|downloads|browser")
    set(tier extended)
  else()
    set(tier standard)
  endif()
  set(${result} ${ARGN} ${tier} PARENT_SCOPE)
endfunction()

# jangada_test_cases(PROGRAM PREFIX FILTER [LABELS ...] [PROPERTIES ...]): one ctest entry, PREFIX.Suite.Case, for each case
# of a GoogleTest program that the filter selects.
function(jangada_test_cases program prefix filter)
  cmake_parse_arguments(ARG "" "" "LABELS;PROPERTIES" ${ARGN})
  jangada_labels(labels ${ARG_LABELS})
  foreach(label IN LISTS labels)  # a value cannot be a list here, but ctest adds each label to the earlier ones
    list(APPEND ARG_PROPERTIES LABELS ${label})
  endforeach()
  list(LENGTH ARG_LABELS cost)  # the quick ones come last
  gtest_discover_tests(${program} TEST_PREFIX ${prefix}. TEST_FILTER ${filter} NO_PRETTY_VALUES
    DISCOVERY_TIMEOUT ${JANGADA_TEST_TIMEOUT} PROPERTIES TIMEOUT ${JANGADA_TEST_TIMEOUT} COST ${cost} ${ARG_PROPERTIES}
    FAIL_REGULAR_EXPRESSION "Running 0 tests")
endfunction()

# jangada_test(NAME SOURCES ... LIBS ... [PRECOMPILED headers] [LABELS ...] [SLOW patterns...] [EXTENDED patterns...]):
# the GoogleTest program of a directory. The cases that match a pattern of EXTENDED or SLOW also get that label.
function(jangada_test name)
  cmake_parse_arguments(ARG "" "PRECOMPILED" "SOURCES;LIBS;LABELS;SLOW;EXTENDED" ${ARGN})
  add_executable(${name} ${ARG_SOURCES})
  target_link_libraries(${name} PRIVATE jangada_options jangada_test_options ${ARG_LIBS} GTest::gmock GTest::gtest_main Threads::Threads)
  if(NOT ARG_PRECOMPILED)
    set(ARG_PRECOMPILED jangada_test_headers)
  endif()
  target_precompile_headers(${name} REUSE_FROM ${ARG_PRECOMPILED})
  add_dependencies(default_tests ${name})

  list(JOIN ARG_EXTENDED : extended)
  list(JOIN ARG_SLOW : slow)
  if(extended)
    jangada_test_cases(${name} ${name} "${extended}" LABELS ${ARG_LABELS} extended)
  endif()
  if(slow)
    jangada_test_cases(${name} ${name} "${slow}-${extended}" LABELS ${ARG_LABELS} slow)
  endif()
  jangada_test_cases(${name} ${name} "*-${extended}:${slow}" LABELS ${ARG_LABELS})
endfunction()

# jangada_test_without_tsan(NAME SOURCES ... LIBS ...): more files of the program NAME, which link gRPC or RocksDB.
# ThreadSanitizer's build leaves them out, so that it can judge the rest of the program.
function(jangada_test_without_tsan name)
  cmake_parse_arguments(ARG "" "" "SOURCES;LIBS" ${ARGN})
  if(NOT JANGADA_TSAN)
    target_sources(${name} PRIVATE ${ARG_SOURCES})
    target_link_libraries(${name} PRIVATE ${ARG_LIBS})
  endif()
endfunction()

# jangada_command_test(NAME COMMAND ... [LABELS ...] [LONG]): one ctest entry that passes if the command exits with 0.
# A LONG test takes minutes. It starts first, so that the run does not end with it alone.
function(jangada_command_test name)
  cmake_parse_arguments(ARG "LONG" "" "COMMAND;LABELS" ${ARGN})
  add_test(NAME ${name} COMMAND ${ARG_COMMAND})
  jangada_labels(labels ${ARG_LABELS})
  set_tests_properties(${name} PROPERTIES TIMEOUT ${JANGADA_TEST_TIMEOUT} LABELS "${labels}")
  if(ARG_LONG)
    set_tests_properties(${name} PROPERTIES COST 1000)
  else()
    set_tests_properties(${name} PROPERTIES COST 100)
  endif()
endfunction()

# jangada_python_test(NAME [FILE f] [BIN folder] [LABELS ...] [LONG]): one ctest entry in which pytest runs FILE, by default
# NAME.py, with the programs of BIN, by default those of this build. FILE may end in ::Class.
# A test with the label `downloads` runs in the environment of tests/fixture/python_clients.py, any other in JANGADA_PYTHON.
function(jangada_python_test name)
  cmake_parse_arguments(ARG "LONG" "FILE;BIN" "LABELS" ${ARGN})
  if(NOT ARG_FILE)
    set(ARG_FILE ${name}.py)
  endif()
  if(NOT ARG_BIN)
    set(ARG_BIN ${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
  endif()
  if(ARG_LONG)
    set(long LONG)
  endif()
  set(python ${JANGADA_PYTHON})
  if(browser IN_LIST ARG_LABELS AND EXISTS /usr/bin/python3)
    set(python /usr/bin/python3)  # Selenium is Debian's
  elseif(downloads IN_LIST ARG_LABELS)
    set(python ${CMAKE_SOURCE_DIR}/build/tools/python/bin/python3)
  endif()
  # Nothing is captured, so that a test which hangs or crashes has shown its output.
  jangada_command_test(${name} ${long} LABELS ${ARG_LABELS}
    COMMAND env PYTHONPATH=${CMAKE_SOURCE_DIR} JANGADA_BIN=${ARG_BIN} JANGADA_BUILD=${CMAKE_BINARY_DIR}
      JANGADA_SANITIZED=${JANGADA_SANITIZED} JANGADA_MISSING=${JANGADA_MISSING} ${python} -m pytest --verbose --capture=no
      --junit-xml=${CMAKE_BINARY_DIR}/test-results/${name}.xml ${CMAKE_CURRENT_SOURCE_DIR}/${ARG_FILE})
endfunction()

# jangada_tsan_target(PROGRAMS...): makes `jangada_tsan`, which builds these test programs, and lists them in
# tsan-tests.txt for scripts/test.sh.
function(jangada_tsan_target)
  add_custom_target(jangada_tsan)
  add_dependencies(jangada_tsan ${ARGN})
  list(JOIN ARGN "|" names)
  file(WRITE ${CMAKE_BINARY_DIR}/tsan-tests.txt "^(${names})[.]\n")
endfunction()
