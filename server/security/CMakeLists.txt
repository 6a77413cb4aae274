# Users and ACLs as values: all that the controller needs.
jangada_library(jangada_security_state SOURCES acl.cc acl_set.cc address_range.cc security_state.cc user.cc
  PUBLIC jangada_base)

# What reads a client's proof of its name; no threads.
find_package(OpenSSL REQUIRED COMPONENTS Crypto)
jangada_library(jangada_authentication
  SOURCES credentials.cc crypto.cc principal_mapper.cc sasl.cc token.cc
  PUBLIC jangada_security_state
  PRIVATE OpenSSL::Crypto re2)

# Tokens of identity providers.
if(TARGET jangada_cjose)
  jangada_library(jangada_signature_key SOURCES oidc/cjose_key.cc PUBLIC jangada_base PRIVATE OpenSSL::Crypto jangada_cjose)
else()
  jangada_library(jangada_signature_key SOURCES oidc/without_cjose.cc PUBLIC jangada_base)
endif()
jangada_library(jangada_oidc
  SOURCES oidc/grant_cache.cc oidc/key_keeper.cc oidc/key_set.cc oidc/key_source.cc oidc/token_names.cc oidc/verifier.cc
  PUBLIC jangada_security_state jangada_signature_key jangada_thread_executor
  PRIVATE jangada_log jangada_oauth nlohmann_json::nlohmann_json OpenSSL::Crypto)

# What the APIs use: see security.h.
jangada_library(jangada_security
  SOURCES audit_file.cc audit_log.cc login_throttle.cc oidc/providers.cc security.cc security_providers.cc
    security_checks.cc worker_pool.cc
  PUBLIC jangada_authentication jangada_oidc
  PRIVATE jangada_log jangada_thread_executor nlohmann_json::nlohmann_json)
