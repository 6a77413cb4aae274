# How this project makes its targets: warnings as errors for our code, sanitizers by option, a fast linker
# and ccache where they are present.

option(JANGADA_ASAN "Build with AddressSanitizer and UndefinedBehaviorSanitizer" OFF)
option(JANGADA_TSAN "Build with ThreadSanitizer" OFF)
option(JANGADA_FUZZ "Build for libFuzzer, with clang: tests/fuzz and what it links" OFF)
option(JANGADA_COVERAGE "Count which lines of JANGADA_COVERED are reached" OFF)

# What the simulator is to reach (scripts/sim.sh --coverage), and the simulator, which brings inline functions to life.
set(JANGADA_COVERED jangada_raft jangada_replication jangada_partition jangada_controller jangada_threads jangada_sim)

find_program(JANGADA_CCACHE ccache)
if(JANGADA_CCACHE)
  set(CMAKE_CXX_COMPILER_LAUNCHER ${CMAKE_SOURCE_DIR}/scripts/lib/compile.sh)
endif()
find_program(JANGADA_MOLD mold)
if(JANGADA_MOLD)
  add_link_options(-fuse-ld=mold)
endif()

add_library(jangada_options INTERFACE)
target_compile_options(jangada_options INTERFACE
  -Wall -Wextra -Wpedantic -Wno-unused-parameter
  -Wno-missing-field-initializers -g1)
if(CMAKE_CXX_COMPILER_ID STREQUAL GNU)
  # False alarms of GCC 12 in std::string, which it tells of once the standard library is precompiled.
  target_compile_options(jangada_options INTERFACE -Wno-array-bounds -Wno-restrict -Wno-stringop-overflow -Wno-stringop-overread)
  # GCC collects its garbage from 768 MiB on, not 128: a tenth less time, within what scripts/build.sh allows a compiler.
  add_compile_options(--param=ggc-min-heapsize=786432)
endif()
if(NOT JANGADA_FUZZ)  # its compiler warns of other things than the one that we build with
  target_compile_options(jangada_options INTERFACE -Werror)
endif()
target_include_directories(jangada_options INTERFACE ${CMAKE_SOURCE_DIR} ${CMAKE_SOURCE_DIR}/include)
# How much longer a test may take than jangada_test or jangada_python_test says: one place for all of them.
set(JANGADA_TIMEOUT_FACTOR 1)
if(JANGADA_ASAN OR JANGADA_TSAN)
  set(JANGADA_TIMEOUT_FACTOR 5)
  # GCC's flow analysis goes astray in instrumented code: false alarms in moves of std::variant.
  # -O1: compiles a third faster than -O2, and the checks, not the code, are what takes the time.
  add_compile_options(-Wno-maybe-uninitialized -O1)
endif()
if(JANGADA_ASAN)
  add_compile_options(-fsanitize=address,undefined,float-cast-overflow,float-divide-by-zero -fno-sanitize-recover=all
    -fno-omit-frame-pointer)
  add_link_options(-fsanitize=address,undefined)
endif()
if(JANGADA_FUZZ)
  if(NOT CMAKE_CXX_COMPILER_ID STREQUAL Clang)
    message(FATAL_ERROR "libFuzzer is a part of clang: configure with -DCMAKE_CXX_COMPILER=clang++-19, as scripts/fuzz.sh does.")
  endif()
  add_compile_options(-fsanitize=fuzzer-no-link,address,undefined -fno-sanitize-recover=all -fno-omit-frame-pointer -O1)
  add_link_options(-fsanitize=address,undefined)
endif()
if(JANGADA_TSAN)
  # Asio's fences are unknown to the sanitizer; what they order is also ordered by its mutexes.
  # Protobuf's headers lay out maps otherwise under the sanitizer than Debian's library does.
  add_compile_options(-fsanitize=thread -Wno-tsan -U__SANITIZE_THREAD__)
  add_link_options(-fsanitize=thread)
endif()

if(JANGADA_COVERAGE)
  add_link_options(--coverage)
endif()

# Batches and callbacks are allocated on one thread and freed on another, which glibc's allocator pays for with locks and page
# faults. Sanitizers bring an allocator of their own.
if(NOT JANGADA_ASAN AND NOT JANGADA_TSAN AND NOT JANGADA_FUZZ)
  set(JANGADA_ALLOCATOR tcmalloc_minimal)
endif()

find_package(Threads REQUIRED)
find_package(GTest REQUIRED)

# jangada_precompiled(NAME HEADERS headers... [LIBS libs...]): headers that are compiled once for all targets that name NAME as
# PRECOMPILED. GCC takes them only where all options are the same.
function(jangada_precompiled name)
  cmake_parse_arguments(ARG "" "" "HEADERS;LIBS" ${ARGN})
  file(CONFIGURE OUTPUT ${CMAKE_BINARY_DIR}/precompiled/${name}.cc CONTENT "")
  add_library(${name} OBJECT ${CMAKE_BINARY_DIR}/precompiled/${name}.cc)
  target_link_libraries(${name} PRIVATE jangada_options ${ARG_LIBS})
  target_precompile_headers(${name} PRIVATE ${ARG_HEADERS})
endfunction()

# Tests are compiled more often than their own code runs: without optimisation, in half the time. With a sanitizer's
# checks -Og compiles faster still.
add_library(jangada_test_options INTERFACE)
if(JANGADA_ASAN OR JANGADA_TSAN)
  target_compile_options(jangada_test_options INTERFACE -Og)
elseif(NOT JANGADA_FUZZ)
  target_compile_options(jangada_test_options INTERFACE -O0)
endif()

# Cold code runs once a command or a question of an operator, never once a record. It is optimised little, which saves time
# only over headers that were precompiled in the same way.
add_library(jangada_cold_options INTERFACE)
if(NOT JANGADA_FUZZ)
  target_compile_options(jangada_cold_options INTERFACE $<$<NOT:$<CONFIG:Debug>>:-Og -Wno-maybe-uninitialized>)
endif()

set(std_headers <algorithm> <cstdint> <functional> <map> <memory> <optional> <set> <string> <string_view> <utility> <variant> <vector>)
jangada_precompiled(jangada_pure_headers HEADERS ${std_headers})  # nothing that raft/ may not include
list(APPEND std_headers <atomic> <chrono> <condition_variable> <deque> <list> <mutex> <thread>)
jangada_precompiled(jangada_std_headers HEADERS ${std_headers})
jangada_precompiled(jangada_std_headers_cold HEADERS ${std_headers} LIBS jangada_cold_options)
set(test_headers ${std_headers} <filesystem> <fstream> <future> <gmock/gmock.h> <gtest/gtest.h>)
jangada_precompiled(jangada_test_headers HEADERS ${test_headers} LIBS jangada_test_options GTest::gmock)

# jangada_cold(TARGET HEADERS): compiles TARGET as cold code, over the cold twin of these precompiled headers.
function(jangada_cold target headers)
  target_link_libraries(${target} PRIVATE jangada_cold_options)
  target_precompile_headers(${target} REUSE_FROM ${headers}_cold)
endfunction()

# jangada_library(NAME [COLD] SOURCES... PUBLIC libs... PRIVATE libs...): a static library of ours. Third parties
# are linked PRIVATE, so that their headers stay behind the walls that ARCHITECTURE.md names.
#
# What most of our files include of the standard library is compiled once; a file names what it uses all the same.
function(jangada_library name)
  cmake_parse_arguments(ARG "COLD" "PRECOMPILED" "SOURCES;PUBLIC;PRIVATE" ${ARGN})
  add_library(${name} STATIC ${ARG_SOURCES})
  target_link_libraries(${name} PUBLIC ${ARG_PUBLIC} PRIVATE jangada_options ${ARG_PRIVATE})
  target_include_directories(${name} PUBLIC ${CMAKE_SOURCE_DIR} ${CMAKE_SOURCE_DIR}/include)
  if(NOT ARG_PRECOMPILED)
    set(ARG_PRECOMPILED jangada_std_headers)
  endif()
  if(ARG_COLD)
    jangada_cold(${name} ${ARG_PRECOMPILED})
  else()
    target_precompile_headers(${name} REUSE_FROM ${ARG_PRECOMPILED})
  endif()
  if(JANGADA_COVERAGE AND name IN_LIST JANGADA_COVERED)
    target_compile_options(${name} PRIVATE --coverage)
  endif()
endfunction()

# jangada_test(NAME SOURCES... LIBS libs... [TIMEOUT s] [LABELS ...] [LAUNCHER program]): one gtest executable, one ctest entry.
# No SKIP_REGULAR_EXPRESSION: with it ctest counts a program that skipped one test as skipped even when
# another of its tests failed. scripts/lib/test_report.py finds the skips in GoogleTest's own report.
# Here and in jangada_python_test the timeout is also the test's COST, so that ctest starts the long tests first.
function(jangada_test name)
  cmake_parse_arguments(ARG "" "TIMEOUT;PRECOMPILED;LAUNCHER" "SOURCES;LIBS;LABELS;ENVIRONMENT" ${ARGN})
  if(NOT ARG_TIMEOUT)
    set(ARG_TIMEOUT 120)
  endif()
  add_executable(${name} ${ARG_SOURCES})
  target_link_libraries(${name} PRIVATE jangada_options jangada_test_options ${ARG_LIBS} GTest::gmock GTest::gtest_main Threads::Threads)
  if(NOT ARG_PRECOMPILED)
    set(ARG_PRECOMPILED jangada_test_headers)
  endif()
  target_precompile_headers(${name} REUSE_FROM ${ARG_PRECOMPILED})
  add_test(NAME ${name} COMMAND ${ARG_LAUNCHER} $<TARGET_FILE:${name}>)
  math(EXPR timeout "${ARG_TIMEOUT} * ${JANGADA_TIMEOUT_FACTOR}")
  set_tests_properties(${name} PROPERTIES TIMEOUT ${timeout} COST ${ARG_TIMEOUT})
  set_property(GLOBAL APPEND PROPERTY JANGADA_TESTS ${name})
  if(ARG_LABELS)
    set_tests_properties(${name} PROPERTIES LABELS "${ARG_LABELS}")
  endif()
  if(ARG_ENVIRONMENT)
    set_tests_properties(${name} PROPERTIES ENVIRONMENT "${ARG_ENVIRONMENT}")
  endif()
endfunction()

# jangada_python_test(NAME [FILE f] [ARGS ...] [PYTHON p] [BIN folder] [TIMEOUT s] [LABELS ...] [ENVIRONMENT ...]): one ctest
# entry that runs FILE, by default NAME.py, with the programs of BIN, by default those of this build.
# A test that starts nodes or installs something has a label: integration, docs, packages or slow. A quick test has none.
function(jangada_python_test name)
  cmake_parse_arguments(ARG "" "FILE;PYTHON;BIN;TIMEOUT" "ARGS;LABELS;ENVIRONMENT" ${ARGN})
  if(NOT ARG_FILE)
    set(ARG_FILE ${name}.py)
  endif()
  if(NOT ARG_PYTHON)
    set(ARG_PYTHON python3)
  endif()
  if(NOT ARG_BIN)
    set(ARG_BIN ${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
  endif()
  if(NOT ARG_TIMEOUT)
    set(ARG_TIMEOUT 120)
  endif()
  list(APPEND ARG_ENVIRONMENT PYTHONPATH=${CMAKE_SOURCE_DIR} JANGADA_BIN=${ARG_BIN}
    "JANGADA_SANITIZED=$<OR:$<BOOL:${JANGADA_ASAN}>,$<BOOL:${JANGADA_TSAN}>>")
  add_test(NAME ${name} COMMAND ${ARG_PYTHON} ${CMAKE_CURRENT_SOURCE_DIR}/${ARG_FILE} ${ARG_ARGS})
  math(EXPR timeout "${ARG_TIMEOUT} * ${JANGADA_TIMEOUT_FACTOR}")
  set_tests_properties(${name} PROPERTIES TIMEOUT ${timeout} COST ${ARG_TIMEOUT} ENVIRONMENT "${ARG_ENVIRONMENT}")
  if(ARG_LABELS)
    set_tests_properties(${name} PROPERTIES LABELS "${ARG_LABELS}")
  endif()
endfunction()

# jangada_links_uninstrumented(TARGET RESULT): does TARGET, through any of our libraries, link gRPC, RocksDB or Abseil?
# Debian builds those without ThreadSanitizer, which then reports races that do not exist.
function(jangada_links_uninstrumented target result)
  set(seen "")
  set(queue ${target})
  while(queue)
    list(POP_FRONT queue next)
    if(next IN_LIST seen)
      continue()
    endif()
    list(APPEND seen ${next})
    if(next MATCHES "gRPC|grpc|rocksdb|RocksDB|ABSL|absl")
      set(${result} TRUE PARENT_SCOPE)
      return()
    endif()
    if(TARGET ${next})
      get_target_property(libraries ${next} INTERFACE_LINK_LIBRARIES)
      get_target_property(kind ${next} TYPE)
      if(NOT kind STREQUAL INTERFACE_LIBRARY)
        get_target_property(own ${next} LINK_LIBRARIES)
        list(APPEND libraries ${own})
      endif()
      list(TRANSFORM libraries REPLACE "^\\$<LINK_ONLY:(.*)>$" "\\1")
      list(FILTER libraries EXCLUDE REGEX "NOTFOUND$")
      list(APPEND queue ${libraries})
    endif()
  endwhile()
  set(${result} FALSE PARENT_SCOPE)
endfunction()

# jangada_finish(): called once, after all targets exist. Makes `jangada_tsan`, which builds the tests that
# ThreadSanitizer can judge, and lists them in tsan-tests.txt for scripts/test.sh.
function(jangada_finish)
  add_custom_target(jangada_tsan)
  set(names "")
  get_property(tests GLOBAL PROPERTY JANGADA_TESTS)
  foreach(test IN LISTS tests)
    jangada_links_uninstrumented(${test} uninstrumented)
    if(NOT uninstrumented)
      add_dependencies(jangada_tsan ${test})
      list(APPEND names ${test})
    endif()
  endforeach()
  list(JOIN names "|" names)
  file(WRITE ${CMAKE_BINARY_DIR}/tsan-tests.txt "^(${names})$\n")
endfunction()
