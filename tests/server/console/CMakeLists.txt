find_package(nlohmann_json REQUIRED)
jangada_test(console_tests
  SOURCES access_test.cc records_json_test.cc sign_in_parts_test.cc
  LIBS jangada_console_access jangada_console_records jangada_console_sessions nlohmann_json::nlohmann_json)

jangada_python_test(console_api_test FILE api_test.py LABELS integration)
jangada_python_test(console_decode_api_test FILE decode_api_test.py LABELS integration)
jangada_python_test(console_described_state_test FILE described_state_test.py LABELS integration)
jangada_python_test(console_sign_in_test FILE sign_in_test.py LABELS integration extended)
if(NOT JANGADA_SANITIZED)  # sanitizers see nothing of the page
  foreach(test actions_browser backup_browser browser closed_browser compaction_browser decoding_browser figures_browser
      mirror_browser reading_browser retention_browser rules_browser sign_in_browser states_browser)
    jangada_python_test(console_${test}_test FILE ${test}_test.py LABELS integration browser)
  endforeach()
endif()
