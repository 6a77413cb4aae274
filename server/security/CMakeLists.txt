# Users and ACLs as values: all that the controller needs.
jangada_library(jangada_security_state SOURCES acl.cc acl_set.cc address_range.cc security_state.cc user.cc
  PUBLIC jangada_base)

# What reads a client's proof of its name; no threads.
find_package(OpenSSL REQUIRED COMPONENTS Crypto)
jangada_library(jangada_authentication
  SOURCES credentials.cc crypto.cc principal_mapper.cc sasl.cc token.cc
  PUBLIC jangada_security_state
  PRIVATE OpenSSL::Crypto re2)

# What the APIs use: see security.h.
find_package(nlohmann_json REQUIRED)
jangada_library(jangada_security
  SOURCES audit_file.cc audit_log.cc login_throttle.cc security.cc worker_pool.cc
  PUBLIC jangada_authentication
  PRIVATE jangada_log jangada_thread_executor nlohmann_json::nlohmann_json)
