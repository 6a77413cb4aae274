# What every API calls, and the replicas of this node behind it.
jangada_library(jangada_broker
  SOURCES handover_wait.cc local_broker.cc local_groups.cc partition_calls.cc replica_manager.cc replica_survey.cc
    replica_totals.cc shard_replicas.cc
  PUBLIC jangada_config jangada_controller jangada_groups jangada_partition
  PRIVATE jangada_log)
