# What every API calls, and the replicas of this node behind it.
jangada_library(jangada_broker
  SOURCES give_up.cc handover_wait.cc internal_topic.cc local_broker.cc local_groups.cc local_transactions.cc partition_access.cc
    partition_calls.cc replica_manager.cc replica_survey.cc replica_totals.cc shard_replicas.cc transaction_router.cc
  PUBLIC jangada_config jangada_controller jangada_groups jangada_partition jangada_transactions
  PRIVATE jangada_log)
