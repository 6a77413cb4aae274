jangada_library(jangada_base SOURCES base64.cc check.cc crc32c.cc dates.cc host_port.cc hosts_file.cc loopback.cc murmur2.cc printable.cc
  result.cc subject_spelling.cc system_authorities.cc text.cc text_file.cc units.cc utf8.cc uuid.cc version.cc
  PRIVATE absl::strings absl::time)
set_source_files_properties(version.cc PROPERTIES COMPILE_DEFINITIONS JANGADA_VERSION="${PROJECT_VERSION}")

# Threads that run tasks. The core has none, hence not in jangada_base.
jangada_library(jangada_thread_executor SOURCES thread_executor.cc PUBLIC jangada_base Threads::Threads)

# Certificates and keys.
find_package(OpenSSL 3 REQUIRED GLOBAL)
jangada_library(jangada_x509 COLD SOURCES x509.cc PUBLIC jangada_base OpenSSL::Crypto)

# URLs, and requests to an identity provider.
find_package(CURL 7.87 REQUIRED GLOBAL)
find_package(nlohmann_json REQUIRED GLOBAL)
jangada_library(jangada_oauth COLD SOURCES http_client.cc oauth.cc url.cc PUBLIC jangada_base PRIVATE CURL::libcurl nlohmann_json::nlohmann_json)

if(JANGADA_CLIENT_ONLY)
  return()
endif()

# The commit is a library of its own, so that a new commit links the programs again and not every test.
add_custom_target(jangada_find_commit
  COMMAND ${CMAKE_COMMAND} -DROOT=${PROJECT_SOURCE_DIR} -DOUTPUT=${CMAKE_CURRENT_BINARY_DIR}/commit.cc
    -P ${PROJECT_SOURCE_DIR}/scripts/cmake/write_commit.cmake
  BYPRODUCTS commit.cc COMMENT "Finding the commit" VERBATIM)
jangada_library(jangada_commit SOURCES ${CMAKE_CURRENT_BINARY_DIR}/commit.cc PUBLIC jangada_base)

# Lines of the log. Only this library compiles spdlog's templates.
find_package(fmt REQUIRED GLOBAL)
find_package(spdlog REQUIRED GLOBAL)
jangada_library(jangada_log SOURCES descriptors.cc exit_guard.cc log.cc log_rate_limiter.cc troubles.cc turn_clock.cc
  PUBLIC jangada_base fmt::fmt PRIVATE spdlog::spdlog)

# Threads for work whose cost a client chooses.
jangada_library(jangada_workers SOURCES post_window.cc workers.cc PUBLIC jangada_base Threads::Threads)

# Threads that also serve sockets.
find_package(Boost 1.81 CONFIG REQUIRED GLOBAL)
jangada_library(jangada_threads SOURCES shard.cc PUBLIC jangada_thread_executor Boost::headers PRIVATE jangada_log jangada_workers)
