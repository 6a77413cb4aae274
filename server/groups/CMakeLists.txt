# Consumer groups: the pure parts, and the coordinator of one shard of them.

# What the APIs know of groups, too.
jangada_library(jangada_consumer_protocol
  SOURCES assignor.cc client_pattern.cc consumer_protocol.cc partition_of_group.cc
  PUBLIC jangada_base
  PRIVATE re2)

jangada_library(jangada_groups
  SOURCES coordinator.cc coordinator_offsets.cc group.cc group_join.cc records.cc coordinator_state.cc
          assigned_topics.cc coordinator_transactions.cc staged_offsets.cc
          change_journal.cc consumer_group.cc consumer_group_assignment.cc consumer_group_classic.cc
          consumer_group_views.cc coordinator_consumers.cc topic_catalog.cc topic_pattern.cc
          consumer_group_patterns.cc coordinator_shares.cc queue_roster.cc
  PUBLIC jangada_partition jangada_replication jangada_cluster jangada_base jangada_consumer_protocol jangada_quotas
  PRIVATE jangada_log)
