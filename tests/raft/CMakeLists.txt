add_library(raft_test_cluster STATIC cluster.cc cluster_checker.cc)
target_link_libraries(raft_test_cluster PUBLIC jangada_raft GTest::gtest PRIVATE jangada_options)

jangada_test(raft_values_test SOURCES values_test.cc LIBS jangada_raft)
jangada_test(raft_test SOURCES raft_test.cc LIBS raft_test_cluster)
jangada_test(raft_random_test SOURCES random_test.cc LIBS raft_test_cluster LABELS slow)
jangada_test(raft_scenario_test SOURCES scenario_test.cc LIBS raft_test_cluster)
target_compile_definitions(raft_scenario_test PRIVATE
  JANGADA_TESTDATA="${CMAKE_CURRENT_SOURCE_DIR}/testdata")
jangada_test(raft_paper_test SOURCES raft_paper_test.cc LIBS raft_test_cluster)
jangada_test(raft_snapshot_test SOURCES raft_snapshot_test.cc LIBS raft_test_cluster)
jangada_test(raft_rules_test SOURCES raft_rules_test.cc LIBS raft_test_cluster)
jangada_test(raft_membership_test SOURCES raft_membership_test.cc LIBS raft_test_cluster)
jangada_test(raft_repair_test SOURCES raft_repair_test.cc LIBS raft_test_cluster)
jangada_test(raft_lost_vote_test SOURCES raft_lost_vote_test.cc LIBS raft_test_cluster)
jangada_test(raft_flow_test SOURCES raft_flow_test.cc LIBS raft_test_cluster)
# What the library calls is checked by core_symbols_test in tests/lint.
jangada_test(raft_purity_test SOURCES purity_test.cc)
target_compile_definitions(raft_purity_test PRIVATE JANGADA_RAFT_SOURCE="${CMAKE_SOURCE_DIR}/raft")
