# The folders in the order in which they may include each other: each knows those above it.
add_subdirectory(net)
add_subdirectory(cluster)
add_subdirectory(config)
add_subdirectory(security)
add_subdirectory(quotas)
add_subdirectory(replication)
add_subdirectory(peer)
add_subdirectory(bucket)
add_subdirectory(partition)
add_subdirectory(groups)
add_subdirectory(transactions)
add_subdirectory(controller)
add_subdirectory(broker)
add_subdirectory(backup)
add_subdirectory(kafka)
add_subdirectory(diagnosis)
add_subdirectory(reports)
add_subdirectory(grpc)
add_subdirectory(monitoring)
add_subdirectory(console)
add_subdirectory(node)

find_package(CLI11 REQUIRED)
jangada_library(jangada_server_main COLD SOURCES main.cc node/process/libraries.cc
  PRIVATE jangada_abseil jangada_grpc_tls gRPC::grpc++ RocksDB::rocksdb-shared
    jangada_commit jangada_node jangada_log_level jangada_service_manager jangada_async_logger jangada_console_decoder
    jangada_log CLI11::CLI11 spdlog::spdlog)

# Of an inline function or a template the linker keeps the first copy that it meets. So the optimised libraries come first,
# and even the cold main function is in a library behind them.
get_property(optimised GLOBAL PROPERTY JANGADA_OPTIMISED_LIBRARIES)
file(CONFIGURE OUTPUT ${CMAKE_CURRENT_BINARY_DIR}/no_code.cc CONTENT "")  # CMake wants a source file
add_executable(jangada-server ${CMAKE_CURRENT_BINARY_DIR}/no_code.cc)
target_link_libraries(jangada-server PRIVATE
  ${optimised} jangada_messages jangada_proto jangada_server_main jangada_monotonic_waits ${JANGADA_ALLOCATOR})
