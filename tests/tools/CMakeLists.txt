# Tools of the acceptance runs, and the tests that keep them and scripts/ honest. Python 3, standard library
# only.
foreach(test against_kafka_test check_history_test cluster_script_test clang_tidy_test compile_test local_cluster_test
    mutants_test rolling_test sim_coverage_test test_report_test harness_test scripts_test)
  jangada_python_test(${test})
endforeach()
jangada_python_test(partitions_test LABELS integration)
