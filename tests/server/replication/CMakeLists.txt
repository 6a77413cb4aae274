# Replicas of a partition, on the virtual cluster of tests/server/partition.
jangada_test(replication_tests
  SOURCES batched_heartbeats_test.cc copy_throttle_test.cc listening_clock_test.cc pending_proposals_test.cc
    placeholders_test.cc repairer_test.cc replica_damage_test.cc replica_parts_test.cc replica_recovery_test.cc
    replica_test.cc send_window_test.cc storm_test.cc voter_probe_test.cc
  LIBS jangada_base jangada_test_cluster)
