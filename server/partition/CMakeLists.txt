# A replicated log of records.
jangada_library(jangada_partition
  SOURCES fetch_waiters.cc partition.cc partition_acknowledge.cc partition_append.cc partition_losses.cc partition_read.cc partition_retention.cc
          partition_state.cc partition_waiting.cc producers.cc refusing_topics.cc retention.cc timestamp_limits.cc unknown_producers.cc
  PUBLIC jangada_replication jangada_cluster
  PRIVATE jangada_record_batch jangada_log)
