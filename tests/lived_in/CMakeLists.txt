# The procedures of the manual, on a cluster that uses every feature. Each of these tests fills a cluster of its own.
jangada_python_test(lived_in_comparison_test FILE comparison_test.py)

# With JANGADA_RELEASED=FOLDER in its environment, the last one upgrades from that release's programs.
foreach(test routine scaling repair incidents security standby upgrade)
  jangada_python_test(lived_in_${test}_test FILE ../fixture/python_clients.py
    ARGS ${CMAKE_CURRENT_SOURCE_DIR}/${test}_test.py TIMEOUT 1500 LABELS integration
    ENVIRONMENT JANGADA_BUILD=${CMAKE_BINARY_DIR})
  set_tests_properties(lived_in_${test}_test PROPERTIES PROCESSORS 2)  # three nodes and twenty clients
endforeach()

# A sample of scripts/sweep.sh: about one bit of each kind.
foreach(nodes 1 3)
  jangada_python_test(lived_in_sweep_${nodes}_test FILE ../fixture/python_clients.py
    ARGS ${CMAKE_CURRENT_SOURCE_DIR}/sweep.py --nodes ${nodes} --bits 21 --seed 1 TIMEOUT 1500 LABELS integration
    ENVIRONMENT JANGADA_BUILD=${CMAKE_BINARY_DIR})
  set_tests_properties(lived_in_sweep_${nodes}_test PROPERTIES PROCESSORS 2)
endforeach()
