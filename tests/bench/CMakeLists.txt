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
