# The folders in the order in which they may include each other: each knows those above it.
add_subdirectory(net)
add_subdirectory(cluster)
add_subdirectory(config)
add_subdirectory(security)
add_subdirectory(replication)
add_subdirectory(peer)
add_subdirectory(partition)
add_subdirectory(groups)
add_subdirectory(controller)
add_subdirectory(broker)
add_subdirectory(kafka)
add_subdirectory(diagnosis)
add_subdirectory(grpc)
add_subdirectory(monitoring)
add_subdirectory(console)
add_subdirectory(node)

find_package(CLI11 REQUIRED)
add_executable(jangada-server main.cc)
target_link_libraries(jangada-server PRIVATE
  jangada_options jangada_node jangada_log_level jangada_service_manager jangada_side_log
  jangada_monotonic_waits jangada_log CLI11::CLI11 spdlog::spdlog)
target_link_libraries(jangada-server PRIVATE ${JANGADA_ALLOCATOR})
