# A Raft group on a shard, whatever its state machine.
jangada_library(jangada_replication
  SOURCES batched_heartbeats.cc checkpoint_state.cc log_reader.cc message_check.cc pending_proposals.cc read_barriers.cc
          replica.cc replica_checkpoint.cc replica_heartbeats.cc replica_ready.cc replica_recovery.cc replica_replicate.cc
          election_queue.cc replica_campaign.cc replica_stats.cc replicated_log.cc trim.cc write_queue.cc
  PUBLIC jangada_raft jangada_storage jangada_base
  PRIVATE jangada_log)
