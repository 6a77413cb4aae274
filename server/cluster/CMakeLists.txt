# What the cluster looks like to a node.
jangada_library(jangada_cluster SOURCES cluster_metadata.cc inspection.cc partition_leaders.cc topic_config.cc PUBLIC jangada_base)
