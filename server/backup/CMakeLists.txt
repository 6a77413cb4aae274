# The backup of a whole cluster in its bucket, and its restore.
jangada_library(jangada_backup
  SOURCES backup_coordinator.cc backup_discovery.cc backup_rounds.cc bucket_walk.cc catalog.cc cluster_report.cc commit_ledger.cc
    commit_notes.cc image_writer.cc local_backup.cc named_chunks.cc node_report.cc object_repair.cc offset_notes.cc offset_restore.cc
    plan_losses.cc point_builder.cc point_commits.cc point_loader.cc prefetcher.cc record_repair.cc restore_driver.cc restore_plan.cc
    restore_requests.cc sweeper.cc tail.cc tail_collector.cc verifier.cc watermark_keeper.cc
  PUBLIC jangada_broker jangada_bucket_objects jangada_messages
  PRIVATE jangada_log)
