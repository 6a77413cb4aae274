# The core: base and std only (tests/raft/purity_test checks what it includes, links and calls).
jangada_library(jangada_raft PRECOMPILED jangada_pure_headers
  SOURCES change.cc congestion.cc election.cc follow.cc invariants.cc log_positions.cc membership.cc
          progress.cc quorum.cc raft.cc read_index.cc repair.cc replication.cc term_history.cc
  PUBLIC jangada_base)
set_source_files_properties(repair.cc PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)  # sim_canary replaces it: tests/sim/CMakeLists.txt
