# A replicated log of records.
jangada_library(jangada_partition
  SOURCES cleaning_survey.cc compaction_state.cc compactor.cc dirt_gauge.cc partition_compaction.cc
          fetch_waiters.cc open_transactions.cc participant.cc partition.cc partition_acknowledge.cc
          partition_append.cc partition_followers.cc partition_losses.cc partition_read.cc partition_retention.cc partition_state.cc
          partition_transactions.cc partition_waiting.cc producers.cc refusing_topics.cc retention.cc
          records_end.cc timestamp_limits.cc unknown_producers.cc
          duplicate_checker.cc original_search.cc record_comparison.cc repeated_batches.cc
  PUBLIC jangada_replication jangada_cluster
  PRIVATE jangada_cleaner jangada_record_batch jangada_log jangada_visible_batches)

# What the gRPC API makes of a fetch.
jangada_library(jangada_visible_batches
  SOURCES visible_batches.cc
  PUBLIC jangada_base
  PRIVATE jangada_record_batch)
