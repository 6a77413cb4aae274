# The backup of a whole cluster in its bucket, and its restore.
jangada_library(jangada_backup
  SOURCES backup_rounds.cc backup_steward.cc bucket_walk.cc catalog.cc cluster_report.cc first_look.cc local_backup.cc
    named_chunks.cc node_report.cc
    offset_notes.cc offset_restore.cc point_builder.cc point_loader.cc prefetcher.cc restore_driver.cc restore_orders.cc
    restore_plan.cc tail.cc tail_collector.cc verifier.cc
  PUBLIC jangada_broker jangada_bucket_objects jangada_messages
  PRIVATE jangada_log)
