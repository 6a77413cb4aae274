# tests of client/cli: what needs no cluster. The commands that stream are tested beside the client
# (../CMakeLists.txt), all of them against real nodes in tests/integration/cli_test.py.
jangada_test(cli_test
  SOURCES
    parser/arguments_test.cc bench/bench_test.cc cli_test.cc command_line_test.cc parser/completion_test.cc status/catch_up_watch_test.cc output/partition_report_test.cc settings/profile_test.cc
    compaction_test.cc input/retention_test.cc input/setting_units_test.cc parser/suggest_test.cc parser/values_test.cc
  LIBS jangada_cli)
target_compile_definitions(cli_test PRIVATE JANGADA_SOURCE_DIR="${CMAKE_SOURCE_DIR}")
jangada_python_test(cli_manual_test FILE manual_test.py ARGS $<TARGET_FILE:jangada> TIMEOUT 60)
jangada_python_test(cli_zsh_test FILE zsh_test.py TIMEOUT 180)
jangada_test(balance_plan_test SOURCES balance/balance_plan_test.cc LIBS jangada_cli)
jangada_test(recover_plan_test SOURCES recover/recover_plan_test.cc LIBS jangada_cli jangada_proto)
jangada_python_test(cli_credentials_test FILE credentials_test.py TIMEOUT 400 LABELS integration)
jangada_python_test(cli_wait_test FILE wait_test.py PYTHON /usr/bin/python3 TIMEOUT 120 LABELS integration)
