jangada_test(console_access_test SOURCES access_test.cc sign_in_parts_test.cc LIBS jangada_console_access jangada_console_sessions)

function(console_test name)
  # Debian's own Python, which sees Debian's Selenium.
  jangada_python_test(console_${name} FILE ${name}.py PYTHON /usr/bin/python3 TIMEOUT 400 LABELS integration)
endfunction()

console_test(api_test)
console_test(decode_api_test)
console_test(sign_in_test)
if(NOT JANGADA_ASAN AND NOT JANGADA_TSAN)  # sanitizers see nothing of the page
  console_test(backup_browser_test)
  console_test(browser_test)
  console_test(closed_browser_test)
  console_test(compaction_browser_test)
  console_test(decoding_browser_test)
  console_test(mirror_browser_test)
  console_test(sign_in_browser_test)
endif()
