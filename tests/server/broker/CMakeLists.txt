jangada_test(broker_tests
  SOURCES answer_budget_test.cc handover_wait_test.cc many_groups_test.cc node_budgets_test.cc partition_calls_test.cc
    partition_share_test.cc replica_manager_test.cc shard_replicas_test.cc successor_test.cc
  LIBS jangada_base jangada_broker jangada_log jangada_mem_log_store jangada_security)
