# Installs the C++ library as one archive, with its public headers (include/jangada), a package for find_package(jangada), and
# the .proto files.
include(GNUInstallDirs)
include(CMakePackageConfigHelpers)

# One archive with all that the client stands on, so that no library of the house is known outside. It links
# nothing in this tree; outside, its package finds what it needs.
#
# Its parts are position-independent, so that it links into shared libraries. The server links some of them too, and
# -fno-semantic-interposition keeps their functions inlined. GCC refuses headers that were precompiled without -fPIC.
add_library(jangada_archive STATIC)
foreach(part client client_grpc client_admin base messages messages_cold oauth proto proto_cold record_batch thread_executor x509)
  target_sources(jangada_archive PRIVATE $<TARGET_OBJECTS:jangada_${part}>)
  set_target_properties(jangada_${part} PROPERTIES POSITION_INDEPENDENT_CODE ON DISABLE_PRECOMPILE_HEADERS ON)
  target_compile_options(jangada_${part} PRIVATE -fno-semantic-interposition)
endforeach()
set_target_properties(jangada_archive PROPERTIES OUTPUT_NAME jangada EXPORT_NAME client LINKER_LANGUAGE CXX)
target_compile_features(jangada_archive INTERFACE cxx_std_23)
target_include_directories(jangada_archive INTERFACE $<INSTALL_INTERFACE:${CMAKE_INSTALL_INCLUDEDIR}>)
target_link_libraries(jangada_archive INTERFACE
  $<INSTALL_INTERFACE:gRPC::grpc++> $<INSTALL_INTERFACE:PkgConfig::JANGADA_NEEDS> $<INSTALL_INTERFACE:Snappy::snappy>
  $<INSTALL_INTERFACE:absl::strings> $<INSTALL_INTERFACE:absl::time> $<INSTALL_INTERFACE:Threads::Threads>)

set(package_folder ${CMAKE_INSTALL_LIBDIR}/cmake/jangada)
set(JANGADA_PROTO_FOLDER ${CMAKE_INSTALL_DATADIR}/jangada/proto)
configure_package_config_file(${CMAKE_CURRENT_LIST_DIR}/jangada-config.cmake.in
  ${CMAKE_BINARY_DIR}/package/jangada-config.cmake
  INSTALL_DESTINATION ${package_folder} PATH_VARS JANGADA_PROTO_FOLDER)
write_basic_package_version_file(${CMAKE_BINARY_DIR}/package/jangada-config-version.cmake
  COMPATIBILITY SameMajorVersion)  # a program that asks for 0.1 builds with every later release

set(CMAKE_INSTALL_DEFAULT_COMPONENT_NAME library)
install(TARGETS jangada_archive EXPORT jangada ARCHIVE DESTINATION ${CMAKE_INSTALL_LIBDIR})
install(EXPORT jangada NAMESPACE jangada:: FILE jangada-targets.cmake DESTINATION ${package_folder})
install(FILES ${CMAKE_BINARY_DIR}/package/jangada-config.cmake ${CMAKE_BINARY_DIR}/package/jangada-config-version.cmake
  DESTINATION ${package_folder})
install(DIRECTORY ${CMAKE_SOURCE_DIR}/include/jangada DESTINATION ${CMAKE_INSTALL_INCLUDEDIR} FILES_MATCHING PATTERN "*.h")
# What clients need; the others are between nodes.
foreach(proto common log admin group auth backup cluster_config maintenance mirror preview queue quota recovery security status transaction trash)
  install(FILES ${CMAKE_SOURCE_DIR}/proto/jangada/v1/${proto}.proto
    DESTINATION ${CMAKE_INSTALL_DATADIR}/jangada/proto/jangada/v1)
endforeach()
