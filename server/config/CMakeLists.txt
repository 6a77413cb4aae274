# Options and their checks; how much is logged.
find_package(yaml-cpp REQUIRED)
jangada_library(jangada_dynamic_config COLD SOURCES dynamic_config.cc PUBLIC jangada_config PRIVATE jangada_cluster)
jangada_library(jangada_log_level COLD SOURCES log_level.cc PUBLIC jangada_base PRIVATE spdlog::spdlog)
jangada_library(jangada_config COLD
  SOURCES config.cc config_table.cc console_password.cc environment.cc flatten_yaml.cc kafka_names.cc oidc_config.cc option_values.cc
    object_storage_config.cc security_config.cc security_rows.cc
  PUBLIC jangada_base PRIVATE jangada_oauth jangada_s3_address yaml-cpp)
