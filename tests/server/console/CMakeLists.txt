jangada_test(console_access_test SOURCES access_test.cc LIBS jangada_console_access)

function(console_test name)
  # Debian's own Python, which sees Debian's Selenium.
  add_test(NAME console_${name} COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/${name}.py)
  set_tests_properties(console_${name} PROPERTIES TIMEOUT 400 LABELS integration
    ENVIRONMENT "JANGADA_BIN=${CMAKE_RUNTIME_OUTPUT_DIRECTORY}")
endfunction()

console_test(api_test)
if(NOT JANGADA_ASAN AND NOT JANGADA_TSAN)  # sanitizers see nothing of the page
  console_test(browser_test)
endif()
