# A Raft group on a shard, whatever its state machine.
jangada_library(jangada_replication
  SOURCES applier.cc batched_heartbeats.cc campaigner.cc checkpoint_state.cc checkpointer.cc cleaned_copies.cc
          cleaning_calls.cc election_queue.cc log_cleaning.cc
          group_heartbeats.cc hidden_entries.cc log_reader.cc message_check.cc pending_proposals.cc placeholders.cc
          read_barriers.cc repair_calls.cc repairer.cc
          replica.cc replica_core.cc replica_erasure.cc replica_lifecycle.cc replica_readers.cc replica_ready.cc replica_recovery.cc
          replica_stats.cc replicated_log.cc replicator.cc send_window.cc trim.cc voter_probe.cc write_queue.cc
  PUBLIC jangada_raft jangada_storage jangada_base
  PRIVATE jangada_cleaner jangada_log jangada_record_batch)
