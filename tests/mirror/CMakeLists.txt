# Mirrors and conditional appends on real nodes, through the command line, the Python package and a stock client.
foreach(test append_at both_ways copy cut_over omissions queues sick_source)
  jangada_python_test(mirror_${test}_test FILE ${test}_test.py LABELS integration downloads)
endforeach()
jangada_python_test(mirror_seeded_test FILE seeded_test.py LABELS integration downloads LONG)
