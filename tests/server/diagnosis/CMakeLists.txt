jangada_test(diagnosis_tests
  SOURCES controller_causes_test.cc diagnose_test.cc many_links_test.cc slowness_test.cc trends_test.cc
  LIBS jangada_diagnosis jangada_reports
  PRECOMPILED jangada_grpc_test_headers)
