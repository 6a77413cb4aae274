add_library(raft_test_cluster STATIC cluster.cc cluster_checker.cc)
target_link_libraries(raft_test_cluster PUBLIC jangada_raft GTest::gtest PRIVATE jangada_options)

# What the library calls is checked by core_symbols_test in tests/lint.
jangada_test(raft_tests
  SOURCES purity_test.cc raft_congestion_test.cc raft_flow_test.cc raft_lost_vote_test.cc raft_membership_test.cc raft_paper_test.cc
    raft_repair_test.cc raft_rules_test.cc raft_slow_votes_test.cc raft_snapshot_test.cc raft_test.cc random_test.cc
    scenario_test.cc values_test.cc
  LIBS raft_test_cluster
  SLOW *RaftRandom*)
target_compile_definitions(raft_tests PRIVATE JANGADA_TESTDATA="${CMAKE_CURRENT_SOURCE_DIR}/testdata"
  JANGADA_RAFT_SOURCE="${CMAKE_SOURCE_DIR}/raft")
