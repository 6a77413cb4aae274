# Replicas of a partition, on the virtual cluster of tests/server/partition.
foreach(name batched_heartbeats listening_clock pending_proposals placeholders repairer replica replica_damage replica_parts replica_recovery storm)
  jangada_test(${name}_test SOURCES ${name}_test.cc LIBS jangada_test_cluster)
endforeach()
jangada_test(copy_throttle_test SOURCES copy_throttle_test.cc LIBS jangada_base)
