# What the cluster looks like to a node.
jangada_library(jangada_cluster SOURCES cluster_metadata.cc inspection.cc mirror_processes.cc mirror_state.cc mirror_steps.cc
  move_throttles.cc partition_leaders.cc queue_config.cc queue_set.cc queue_view.cc topic_config.cc PUBLIC jangada_base)
