# A replicated log of records.
jangada_library(jangada_partition
  SOURCES partition.cc partition_commands.cc partition_state.cc open_transactions.cc producers.cc
          appender.cc batch_proposer.cc batch_validator.cc participant.cc refusing_topics.cc timestamp_limits.cc unknown_producers.cc waiting_batches.cc
          duplicate_checker.cc original_search.cc record_comparison.cc repeated_batches.cc
          abort_finder.cc fetch_waiters.cc fetcher.cc log_watchers.cc offset_finder.cc
          lost_batches.cc lost_markers.cc producer_expiry.cc records_end.cc retention.cc trimmer.cc
          idle_producers.cc producer_admission.cc producer_budget.cc producer_pressure.cc
          cleaning_survey.cc compaction_state.cc compactor.cc dirt_gauge.cc
          mirror/fence.cc mirror/importer.cc
          bucket/chunk_retention.cc bucket/chunk_upload.cc bucket/local_trimmer.cc bucket/restorer.cc
          bucket/committed_batches.cc bucket/tail_source.cc bucket/tiered_log.cc bucket/uploader.cc
          queues/acquired_records_builder.cc queues/acquirer.cc queues/backlog_tracker.cc queues/batch_window.cc
          queues/dead_letter_writer.cc queues/dead_letters.cc queues/delivery_table.cc queues/due_record_cache.cc
          queues/local_read_fallback.cc queues/partition_queues.cc queues/queue_leader.cc queues/queue_states.cc
          queues/redriver.cc queues/settle_journal.cc queues/unpacked_batch.cc queues/watchers.cc
          queues/backlog_trend.cc queues/longest_delay.cc queues/run_counts.cc
          queues/key_lines.cc queues/key_order.cc queues/key_reader.cc
  PUBLIC jangada_bucket jangada_replication jangada_cluster jangada_due_dates jangada_workers jangada_quotas
  PRIVATE jangada_cleaner jangada_record_batch jangada_log jangada_visible_batches)

# The latest due date that retention allows, which the gRPC API also asks for workers.
jangada_library(jangada_due_dates
  SOURCES queues/due_dates.cc
  PUBLIC jangada_cluster
  PRIVATE jangada_record_batch)

# What the gRPC API makes of a fetch.
jangada_library(jangada_visible_batches
  SOURCES visible_batches.cc
  PUBLIC jangada_base
  PRIVATE jangada_record_batch)
