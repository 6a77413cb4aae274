# What clients saw, and what a log must never show them: the checker that the simulator and the chaos lab share.
jangada_library(jangada_history SOURCES checker.cc edn.cc groups.cc members.cc metadata.cc numbering.cc partition_model.cc
  restored_transactions.cc transactions.cc PUBLIC jangada_base)
add_executable(check_history check_history.cc)
target_link_libraries(check_history PRIVATE jangada_options jangada_history)
add_dependencies(default_tests check_history)
jangada_test(history_tests
  SOURCES checker_test.cc edn_test.cc groups_test.cc members_test.cc metadata_test.cc numbering_test.cc
    transactions_test.cc
  LIBS jangada_history)
