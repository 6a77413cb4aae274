# Queues on real nodes, through a stock client and through the Python package.
jangada_python_test(share_groups_test LABELS integration downloads)
jangada_python_test(many_delays_test FILE many_delays.py LABELS integration downloads)
jangada_python_test(queue_workers_test FILE workers_test.py LABELS integration downloads)
jangada_python_test(queue_due_dates_test FILE due_dates_test.py LABELS integration downloads)
jangada_python_test(queues_page_test FILE ../docs/queues_page_test.py LABELS integration downloads)
