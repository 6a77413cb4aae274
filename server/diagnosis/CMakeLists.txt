# From the nodes' reports to causes: see diagnose.h. The command line links it too, for nodes that cannot diagnose.
jangada_library(jangada_diagnosis
  SOURCES assessment.cc cause_list.cc client_causes.cc cluster_causes.cc diagnose.cc group_causes.cc node_causes.cc
    compaction_causes.cc quota_causes.cc transaction_causes.cc
  PUBLIC jangada_proto
  PRECOMPILED jangada_grpc_headers)
# They make a few sentences a call: optimising them would only take time to compile.
set_source_files_properties(cause_list.cc client_causes.cc cluster_causes.cc diagnose.cc group_causes.cc node_causes.cc
  compaction_causes.cc quota_causes.cc transaction_causes.cc PROPERTIES COMPILE_OPTIONS "${JANGADA_QUICK_TO_COMPILE}")
