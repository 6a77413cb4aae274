# Tests of scripts/. They use stand-ins for the programs, and start no node.
foreach(test clang_tidy_test compile_test mutants_test scripts_test sim_coverage_test test_report_test)
  jangada_python_test(${test})
endforeach()
jangada_python_test(cluster_script_test LABELS slow)
