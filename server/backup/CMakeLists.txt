# The backup of a whole cluster in its bucket, and its restore.
jangada_library(jangada_backup
  SOURCES backup_rounds.cc local_backup.cc node_report.cc offset_notes.cc tail.cc tail_collector.cc
    commits/commit_ledger.cc commits/commit_notes.cc commits/watermark_keeper.cc
  COLD_SOURCES backup_coordinator.cc bucket_probe.cc catalog.cc cluster_report.cc image_writer.cc
    maintenance/bucket_walk.cc maintenance/missing_chunks.cc maintenance/named_chunks.cc maintenance/object_repair.cc
    maintenance/record_repair.cc maintenance/sweeper.cc maintenance/verifier.cc missing_bucket.cc point/known_dates.cc
    point/point_builder.cc point/point_commits.cc point/point_loader.cc point/prefetcher.cc
    restore/backup_discovery.cc restore/offset_restore.cc restore/plan_losses.cc restore/restore_driver.cc
    restore/restore_plan.cc restore/restore_requests.cc restore/tail_replay.cc
  PUBLIC jangada_broker jangada_bucket_objects jangada_messages
  PRIVATE jangada_log jangada_record_batch)
