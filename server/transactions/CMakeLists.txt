# Transactions: the coordinator of one shard of the transactional ids.
jangada_library(jangada_transactions
  SOURCES coordinator.cc coordinator_fencing.cc coordinator_upkeep.cc coordinator_views.cc deferred_markers.cc
    marker_sender.cc records.cc transaction_table.cc
  PUBLIC jangada_groups jangada_partition
  PRIVATE jangada_log)
