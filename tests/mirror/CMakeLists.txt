# Mirrors and conditional appends on real nodes, through the command line, the Python package and a stock client.
foreach(test append_at copy cut_over)
  jangada_python_test(mirror_${test}_test FILE ../fixture/python_clients.py
    ARGS ${CMAKE_CURRENT_SOURCE_DIR}/${test}_test.py
    TIMEOUT 600 LABELS integration ENVIRONMENT JANGADA_BUILD=${CMAKE_BINARY_DIR})
endforeach()
