# tests of server/controller
jangada_test(controller_state_test
  SOURCES controller_machine_test.cc feature_level_test.cc apply_record_test.cc backup_changes_test.cc compaction_test.cc placement_test.cc records_test.cc
  LIBS jangada_controller jangada_controller_records)
jangada_test(controller_decisions_test
  SOURCES admit_peer_test.cc bootstrap_test.cc liveness_test.cc membership_driver_test.cc
  LIBS jangada_controller jangada_raft)
jangada_test(controller_reconciler_test
  SOURCES reconciler_test.cc retired_replica_test.cc
  LIBS jangada_controller jangada_raft)
jangada_test(controller_test
  SOURCES admission_test.cc controller_test.cc controller_nodes_test.cc controller_start_test.cc controller_upgrade_test.cc read_barrier_test.cc requests_test.cc trash_test.cc
  LIBS jangada_controller jangada_raft)
jangada_test(controller_stuck_machine_test
  SOURCES stuck_machine_test.cc
  LIBS jangada_controller jangada_replication jangada_mem_log_store)
