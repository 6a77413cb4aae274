jangada_test(controller_tests
  SOURCES admission_test.cc admit_peer_test.cc apply_record_test.cc backup_changes_test.cc bootstrap_test.cc
    compaction_test.cc controller_machine_test.cc controller_members_test.cc controller_nodes_test.cc
    controller_removal_test.cc
    controller_start_test.cc controller_test.cc controller_upgrade_test.cc default_replicas_test.cc
    feature_level_test.cc liveness_test.cc
    membership_driver_test.cc move_throttles_test.cc placement_property_test.cc placement_test.cc
    read_barrier_test.cc reconciler_test.cc records_test.cc requests_test.cc
    retired_replica_test.cc stuck_machine_test.cc trash_test.cc
  LIBS jangada_controller jangada_controller_records jangada_mem_log_store jangada_raft jangada_replication)
