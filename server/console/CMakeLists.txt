# The web console: see console.h. The files of page/ are compiled in as they are.
file(GLOB page_files CONFIGURE_DEPENDS page/*.html page/*.css page/*.js page/*.svg)
add_custom_command(
  OUTPUT page_files.cc
  COMMAND ${CMAKE_COMMAND} "-DFILES=${page_files}" -DOUTPUT=page_files.cc -P ${CMAKE_CURRENT_SOURCE_DIR}/embed.cmake
  DEPENDS ${page_files} embed.cmake
  COMMENT "Embedding the console's page"
  VERBATIM)

find_package(OpenSSL REQUIRED COMPONENTS Crypto)
jangada_library(jangada_console_access COLD SOURCES access.cc PUBLIC jangada_base PRIVATE OpenSSL::Crypto jangada_log)

# What runs in the decoder process.
find_package(nlohmann_json REQUIRED)
if(TARGET jangada_avro)
  set(avro_sources decoder/avro_logical_types.cc decoder/avro_reader.cc decoder/avro_schema.cc)
else()
  set(avro_sources decoder/without_avro.cc)
endif()
jangada_library(jangada_console_decoder COLD
  SOURCES ${avro_sources} decoder/decoder_main.cc decoder/json_writer.cc decoder/protobuf_numbers.cc decoder/protobuf_reader.cc
  PRIVATE jangada_base protobuf::libprotobuf fmt::fmt nlohmann_json::nlohmann_json $<TARGET_NAME_IF_EXISTS:jangada_avro>)

# The parts of the sign-in through an identity provider that need no gRPC.
jangada_library(jangada_console_sessions COLD
  SOURCES sign_in/provider_client.cc sign_in/provider_options.cc sign_in/session_table.cc sign_in/sessions.cc sign_in/site.cc
    sign_in/states.cc sign_in/tokens.cc
  PUBLIC jangada_config jangada_oauth jangada_security
  PRIVATE jangada_console_access jangada_log nlohmann_json::nlohmann_json)

jangada_library(jangada_console_records SOURCES records_json.cc
  PUBLIC jangada_proto PRIVATE jangada_base nlohmann_json::nlohmann_json)

jangada_library(jangada_console COLD
  SOURCES console.cc decode_api.cc decoder_process.cc json_api.cc pages.cc sign_in/sign_in.cc
    ${CMAKE_CURRENT_BINARY_DIR}/page_files.cc
  PUBLIC jangada_config
  PRIVATE jangada_console_access jangada_console_records jangada_console_sessions jangada_grpc jangada_grpc_tls jangada_proto
    jangada_thread_executor jangada_log
  PRECOMPILED jangada_grpc_headers)
