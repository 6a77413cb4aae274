# The procedures of the manual, on a cluster that uses every feature. Each of these tests fills a cluster of its own.
jangada_python_test(lived_in_comparison_test FILE comparison_test.py)

# With JANGADA_RELEASED=FOLDER in its environment, the last one upgrades from that release's programs.
foreach(test routine scaling repair incidents security standby sweep upgrade)
  jangada_python_test(lived_in_${test}_test FILE ${test}_test.py LABELS integration downloads LONG)
  set_tests_properties(lived_in_${test}_test PROPERTIES PROCESSORS 2)  # three nodes and twenty clients
endforeach()
