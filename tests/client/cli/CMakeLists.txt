# tests of client/cli: what needs no cluster. The commands that stream are tested beside the client
# (../CMakeLists.txt), all of them against real nodes in tests/integration/cli_test.py.
jangada_test(cli_test
  SOURCES
    parser/arguments_test.cc bench/bench_test.cc cli_test.cc command_line_test.cc parser/completion_test.cc status/catch_up_watch_test.cc output/partition_report_test.cc settings/profile_test.cc
    parser/suggest_test.cc parser/values_test.cc
  LIBS jangada_cli)
target_compile_definitions(cli_test PRIVATE JANGADA_SOURCE_DIR="${CMAKE_SOURCE_DIR}")
add_test(NAME cli_manual_test COMMAND python3 ${CMAKE_CURRENT_SOURCE_DIR}/manual_test.py $<TARGET_FILE:jangada>)
set_tests_properties(cli_manual_test PROPERTIES TIMEOUT 60)
jangada_test(balance_plan_test SOURCES balance/balance_plan_test.cc LIBS jangada_cli)
jangada_test(recover_plan_test SOURCES recover/recover_plan_test.cc LIBS jangada_cli jangada_proto)
add_test(NAME cli_credentials_test COMMAND python3 ${CMAKE_CURRENT_SOURCE_DIR}/credentials_test.py)
set_tests_properties(cli_credentials_test PROPERTIES TIMEOUT 400 LABELS integration
  ENVIRONMENT "JANGADA_BIN=${CMAKE_RUNTIME_OUTPUT_DIRECTORY}")
