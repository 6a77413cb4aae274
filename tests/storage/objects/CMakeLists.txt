# It starts the stand-in for S3, which is Python.
jangada_library(jangada_s3_under_test COLD
  SOURCES s3_under_test.cc
  PUBLIC jangada_s3
  PRIVATE GTest::gmock nlohmann_json::nlohmann_json)
target_compile_definitions(jangada_s3_under_test PRIVATE JANGADA_SOURCE_DIR="${CMAKE_SOURCE_DIR}")

# scripts/interop.sh runs its tests S3Server* against real servers.
jangada_test(objects_tests
  SOURCES object_store_contract_test.cc s3_credentials_test.cc s3_faults_test.cc s3_parts_test.cc s3_server_test.cc
  LIBS jangada_s3_under_test nlohmann_json::nlohmann_json)
