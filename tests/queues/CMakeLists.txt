# Queues on real nodes, through a stock client and through the Python package.
foreach(test_with_file share_groups_test=share_groups_test.py many_delays_test=many_delays.py
    queue_workers_test=workers_test.py queues_page_test=../docs/queues_page_test.py)
  string(REPLACE "=" ";" test_with_file ${test_with_file})
  list(GET test_with_file 0 test)
  list(GET test_with_file 1 file)
  jangada_python_test(${test} FILE ../fixture/python_clients.py ARGS ${CMAKE_CURRENT_SOURCE_DIR}/${file}
    TIMEOUT 600 LABELS integration ENVIRONMENT JANGADA_BUILD=${CMAKE_BINARY_DIR})
endforeach()
