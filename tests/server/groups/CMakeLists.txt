jangada_test(groups_tests
  SOURCES assignor_test.cc consumer_group_test.cc consumer_log_test.cc consumer_protocol_test.cc
    coordinator_state_test.cc coordinator_test.cc expiry_test.cc group_join_test.cc group_life_test.cc
    group_static_test.cc group_storm_test.cc groups_cluster.cc late_commit_test.cc replaced_topic_test.cc
  LIBS jangada_consumer_protocol jangada_groups jangada_test_cluster)
