# Several nodes of one partition on one thread, in virtual time.
jangada_library(jangada_test_cluster
  SOURCES test_cluster.cc virtual_world.cc
  PUBLIC jangada_cleaner jangada_partition jangada_mem_log_store jangada_record_batch)

jangada_test(partition_tests
  SOURCES batch_header_test.cc compaction_replicas_test.cc compaction_test.cc compression_test.cc
    follower_read_test.cc idempotence_test.cc
    log_watchers_test.cc mirror_test.cc partition_read_test.cc partition_retention_test.cc partition_state_test.cc partition_test.cc
    partition_waiting_test.cc producers_test.cc queues/key_order_test.cc
    queues/queue_handover_test.cc queues/queue_operator_test.cc
    queues/queue_progress_test.cc queues/queue_storm_test.cc queues/queue_test.cc repeated_batches_test.cc
    retention_stamps_test.cc retention_test.cc timestamp_limits_test.cc unknown_producers_test.cc
    producer_crowd_test.cc queues/queue_cluster.cc
  LIBS jangada_test_cluster)
