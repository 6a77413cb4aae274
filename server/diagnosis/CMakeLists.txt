# From the nodes' reports to causes: see diagnose.h. The command line links it too, for nodes that cannot diagnose.
jangada_library(jangada_diagnosis COLD
  SOURCES assessment.cc cause_list.cc client_causes.cc cluster_causes.cc diagnose.cc group_causes.cc identity_causes.cc node_causes.cc
    compaction_causes.cc controller_causes.cc group_trends.cc mirror_causes.cc slow_causes.cc slowness.cc queue_causes.cc quota_causes.cc transaction_causes.cc
    rule_causes.cc
  PUBLIC jangada_proto
  PRIVATE jangada_base
  PRECOMPILED jangada_grpc_headers)
