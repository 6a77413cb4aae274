jangada_test(cluster_tests
  SOURCES cluster_metadata_test.cc partition_leaders_test.cc topic_config_test.cc
  LIBS jangada_cluster)
