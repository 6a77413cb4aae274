jangada_test(broker_test
  SOURCES handover_wait_test.cc partition_calls_test.cc partition_share_test.cc replica_manager_test.cc shard_replicas_test.cc
    successor_test.cc
  LIBS jangada_broker jangada_mem_log_store jangada_security)
jangada_test(answer_budget_test SOURCES answer_budget_test.cc LIBS jangada_base jangada_log)
jangada_test(many_groups_test SOURCES many_groups_test.cc LIBS jangada_broker jangada_mem_log_store)
