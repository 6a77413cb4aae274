jangada_test(config_tests
  SOURCES config_test.cc environment_test.cc object_storage_config_test.cc security_config_test.cc
  LIBS jangada_config yaml-cpp)
target_compile_definitions(config_tests PRIVATE JANGADA_SOURCE_DIR="${CMAKE_SOURCE_DIR}")
