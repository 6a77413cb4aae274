# tests of server/groups
jangada_test(group_test
  SOURCES group_join_test.cc group_life_test.cc group_static_test.cc group_storm_test.cc
  LIBS jangada_groups)
jangada_test(consumer_protocol_test
  SOURCES assignor_test.cc consumer_protocol_test.cc
  LIBS jangada_consumer_protocol)
jangada_test(groups_coordinator_state_test
  SOURCES coordinator_state_test.cc
  LIBS jangada_groups)
jangada_test(groups_coordinator_test
  SOURCES consumer_group_test.cc consumer_log_test.cc coordinator_test.cc expiry_test.cc groups_cluster.cc
          late_commit_test.cc replaced_topic_test.cc
  LIBS jangada_groups jangada_test_cluster)
