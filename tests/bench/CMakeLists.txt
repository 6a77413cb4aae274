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
# For scripts/bench.sh --interfaces, and its test. It has the allocator that a user's program would have.
add_executable(interface_load interfaces/interface_load.cc)
target_link_libraries(interface_load PRIVATE jangada_options jangada_client PkgConfig::RDKAFKA CLI11::CLI11)
# The slow link and the slow disk of scripts/bench.sh --slow.
add_executable(slow_link EXCLUDE_FROM_ALL slow_link.cc)
target_link_libraries(slow_link PRIVATE jangada_options Threads::Threads)
add_library(slow_sync SHARED EXCLUDE_FROM_ALL slow_sync.cc)
set_target_properties(slow_sync PROPERTIES LIBRARY_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bin)
target_link_libraries(slow_sync PRIVATE jangada_options)
# For scripts/measure.sh key-order.
add_executable(worker_load EXCLUDE_FROM_ALL worker_load.cc)
target_link_libraries(worker_load PRIVATE jangada_options jangada_client CLI11::CLI11)
# For scripts/measure.sh cores.
add_library(pretended_machine SHARED EXCLUDE_FROM_ALL pretended_machine.cc)
set_target_properties(pretended_machine PROPERTIES LIBRARY_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bin)
target_link_libraries(pretended_machine PRIVATE jangada_options)

# The Python benchmarks are run by scripts/measure.sh and scripts/bench.sh; these test their reports.
jangada_python_test(against_kafka_test)
jangada_python_test(rolling_test)
jangada_python_test(partitions_test LABELS integration extended)
jangada_python_test(interfaces_test FILE interfaces/interfaces_test.py LABELS integration downloads)
