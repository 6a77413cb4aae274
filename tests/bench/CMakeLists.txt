# Benchmarks: built with the rest, run by hand.
add_executable(store_bench store_bench.cc)
find_package(spdlog REQUIRED)
target_link_libraries(store_bench PRIVATE jangada_options jangada_storage spdlog::spdlog ${JANGADA_ALLOCATOR})
# Over librdkafka; only scripts/bench.sh needs it.
find_package(PkgConfig REQUIRED)
find_package(CLI11 REQUIRED)
find_package(nlohmann_json REQUIRED)
pkg_check_modules(RDKAFKA REQUIRED IMPORTED_TARGET rdkafka++ rdkafka)
add_executable(kafka_load EXCLUDE_FROM_ALL kafka_load.cc kafka_topic.cc)
target_link_libraries(kafka_load PRIVATE jangada_options jangada_base PkgConfig::RDKAFKA ${JANGADA_ALLOCATOR} CLI11::CLI11 nlohmann_json::nlohmann_json)

# The Python benchmarks are run by scripts/measure.sh and scripts/bench.sh; these test their reports.
jangada_python_test(against_kafka_test)
jangada_python_test(rolling_test)
jangada_python_test(partitions_test LABELS integration)
