# Several nodes of one partition on one thread, in virtual time.
jangada_library(jangada_test_cluster
  SOURCES test_cluster.cc virtual_world.cc
  PUBLIC jangada_cleaner jangada_partition jangada_mem_log_store jangada_record_batch)

foreach(name mirror partition partition_state partition_waiting producers retention timestamp_limits unknown_producers)
  jangada_test(${name}_test SOURCES ${name}_test.cc LIBS jangada_test_cluster)
endforeach()
jangada_test(idempotence_test SOURCES idempotence_test.cc repeated_batches_test.cc LIBS jangada_test_cluster)
jangada_test(partition_compaction_test SOURCES compaction_replicas_test.cc compaction_test.cc LIBS jangada_test_cluster jangada_visible_batches)
jangada_test(partition_read_test SOURCES partition_read_test.cc follower_read_test.cc LIBS jangada_test_cluster)
jangada_test(partition_retention_test SOURCES batch_header_test.cc partition_retention_test.cc retention_stamps_test.cc LIBS jangada_test_cluster)
jangada_test(queue_test SOURCES queues/queue_cluster.cc queues/queue_progress_test.cc queues/queue_storm_test.cc
  queues/queue_handover_test.cc queues/queue_operator_test.cc queues/queue_test.cc LIBS jangada_test_cluster)
