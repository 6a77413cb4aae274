# Transactions, from the coordinator's table to what readers of partitions and groups see.
jangada_test(transactions_tests
  SOURCES coordinator_test.cc deleted_records_test.cc participant_test.cc transaction_table_test.cc
    transactions_cluster.cc
  LIBS jangada_transactions jangada_test_cluster jangada_visible_batches)
