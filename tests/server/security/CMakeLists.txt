jangada_test(security_tests
  SOURCES acl_test.cc authentication_test.cc security_test.cc verifier_test.cc
  LIBS jangada_security nlohmann_json::nlohmann_json PkgConfig::CJOSE)
