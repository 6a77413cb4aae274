if(TARGET jangada_cjose)
  set(verifier_test verifier_test.cc)
else()
  set(verifier_test without_cjose_test.cc)
endif()
jangada_test(security_tests
  SOURCES acl_test.cc authentication_test.cc security_test.cc ${verifier_test}
  LIBS jangada_security nlohmann_json::nlohmann_json $<TARGET_NAME_IF_EXISTS:jangada_cjose>)
