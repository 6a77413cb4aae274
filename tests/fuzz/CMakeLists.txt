# Fuzz targets, one a file: a decoder of bytes from outside. Under JANGADA_FUZZ each is a libFuzzer program (fuzz_NAME,
# made by scripts/fuzz.sh); in every other build it replays seeds and mutants of them, as a test.
#
# The fuzzer's compiler makes only what a target needs: some libraries stand here again, without RocksDB and the log.
set(sources ${CMAKE_SOURCE_DIR}/server)
if(JANGADA_FUZZ)
  jangada_library(fuzzed_states
    SOURCES ${CMAKE_SOURCE_DIR}/storage/checkpoint.cc ${CMAKE_SOURCE_DIR}/storage/rocks/db/rows.cc
      ${CMAKE_SOURCE_DIR}/storage/segments/frame.cc ${CMAKE_SOURCE_DIR}/storage/segments/frame_replay.cc
      ${CMAKE_SOURCE_DIR}/storage/segments/frame_mending.cc
      ${CMAKE_SOURCE_DIR}/storage/segments/frame_writer.cc
      ${sources}/replication/checkpoint_state.cc ${sources}/replication/message_check.cc
      ${sources}/replication/batched_heartbeats.cc ${CMAKE_SOURCE_DIR}/storage/markers.cc
    PUBLIC fuzzed_partition jangada_raft jangada_record_batch PRIVATE jangada_log)
  jangada_library(fuzzed_partition
    SOURCES ${sources}/partition/partition_state.cc ${sources}/partition/producers.cc ${sources}/partition/open_transactions.cc
      ${sources}/partition/compaction_state.cc ${sources}/partition/queues/queue_states.cc ${sources}/bucket/bucket_state.cc
      ${sources}/replication/placeholders.cc
    PUBLIC fuzzed_bucket jangada_raft jangada_record_batch)
  jangada_library(fuzzed_bucket
    SOURCES ${sources}/bucket/block.cc ${sources}/bucket/chunk.cc ${sources}/bucket/chunk_index.cc ${sources}/bucket/envelope.cc
      ${sources}/bucket/keys.cc ${sources}/backup/tail.cc
    PUBLIC jangada_base jangada_bucket_objects)
  jangada_library(fuzzed_tokens
    SOURCES ${sources}/console/sign_in/tokens.cc ${CMAKE_SOURCE_DIR}/client/tokens/token_lifetime.cc
    PUBLIC jangada_oauth PRIVATE nlohmann_json::nlohmann_json)
  jangada_library(fuzzed_controller
    SOURCES ${sources}/controller/apply_record.cc ${sources}/controller/bootstrap.cc ${sources}/controller/records.cc ${sources}/controller/requests.cc
      ${sources}/controller/liveness.cc ${sources}/controller/records_envelope.cc ${sources}/controller/security_records.cc
      ${sources}/controller/quota_records.cc
      ${sources}/controller/queue_changes.cc ${sources}/controller/queue_records.cc
      ${sources}/controller/backup_changes.cc ${sources}/controller/backup_records.cc
      ${sources}/controller/lost_disk.cc ${sources}/controller/placement.cc ${sources}/controller/restored_cluster.cc
      ${sources}/controller/replica_check.cc ${sources}/controller/upgrade.cc
      ${sources}/broker/partition_calls.cc
    PUBLIC jangada_raft jangada_cluster jangada_quotas jangada_security_state PRIVATE jangada_controller_records)
  jangada_library(fuzzed_groups
    SOURCES ${sources}/groups/consumer_protocol.cc ${sources}/groups/records.cc ${sources}/groups/coordinator_state.cc
      ${sources}/groups/staged_offsets.cc ${sources}/partition/open_transactions.cc
      ${sources}/transactions/records.cc ${sources}/transactions/transaction_table.cc
    PUBLIC jangada_raft)
  add_custom_target(fuzzers)
else()
  add_library(fuzz_replay_main OBJECT replay_main.cc)
  target_link_libraries(fuzz_replay_main PRIVATE jangada_options)
  add_library(fuzzed_states INTERFACE)
  target_link_libraries(fuzzed_states INTERFACE jangada_partition jangada_storage jangada_record_batch)
  add_library(fuzzed_partition INTERFACE)
  target_link_libraries(fuzzed_partition INTERFACE jangada_partition)
  add_library(fuzzed_bucket INTERFACE)
  target_link_libraries(fuzzed_bucket INTERFACE jangada_backup jangada_bucket)
  add_library(fuzzed_tokens INTERFACE)
  target_link_libraries(fuzzed_tokens INTERFACE jangada_console_sessions jangada_client)
  add_library(fuzzed_controller INTERFACE)
  target_link_libraries(fuzzed_controller INTERFACE jangada_controller jangada_broker)
  add_library(fuzzed_groups INTERFACE)
  target_link_libraries(fuzzed_groups INTERFACE jangada_groups jangada_transactions)
endif()

# fuzz_target(NAME LIBS libs... [SOURCES more...])
function(fuzz_target name)
  cmake_parse_arguments(ARG "" "" "SOURCES;LIBS;DEFINITIONS" ${ARGN})
  if(JANGADA_FUZZ)
    set(program fuzz_${name})
    set(main libfuzzer_main.cc)
  else()
    set(program replay_${name})
    set(main $<TARGET_OBJECTS:fuzz_replay_main>)
  endif()
  add_executable(${program} ${name}.cc ${main} ${ARG_SOURCES})
  target_link_libraries(${program} PRIVATE jangada_options ${ARG_LIBS})
  target_compile_definitions(${program} PRIVATE ${ARG_DEFINITIONS})
  if(JANGADA_FUZZ)
    target_link_options(${program} PRIVATE -fsanitize=fuzzer)
    add_dependencies(fuzzers ${program})
  else()
    jangada_cold(${program} jangada_std_headers)
    jangada_command_test(${program} COMMAND ${program} LABELS extended)
  endif()
endfunction()

fuzz_target(record_batch LIBS jangada_record_batch)
fuzz_target(codecs LIBS jangada_record_batch Snappy::snappy)
fuzz_target(stored_rows LIBS fuzzed_states)
fuzz_target(stored_frames LIBS fuzzed_states)
fuzz_target(checkpoint LIBS fuzzed_states)
fuzz_target(peer_frame LIBS fuzzed_states jangada_wire jangada_messages)
fuzz_target(grpc_intake LIBS jangada_grpc_wire jangada_record_batch PkgConfig::JANGADA_CODECS)
fuzz_target(controller_records LIBS fuzzed_controller)
fuzz_target(authentication LIBS jangada_authentication)
fuzz_target(pem LIBS jangada_x509)
fuzz_target(groups LIBS fuzzed_groups)
fuzz_target(transactions LIBS fuzzed_groups)
fuzz_target(config LIBS jangada_config DEFINITIONS JANGADA_YAML="${CMAKE_SOURCE_DIR}/deploy/jangada.yaml")
fuzz_target(kafka_frame SOURCES instant_broker.cc LIBS jangada_kafka_protocol jangada_record_batch
            DEFINITIONS KAFKA_GOLDEN="${CMAKE_SOURCE_DIR}/tests/server/kafka/golden")
fuzz_target(kafka_stream SOURCES instant_broker.cc LIBS jangada_kafka_protocol jangada_record_batch)
fuzz_target(share_requests SOURCES instant_broker.cc LIBS jangada_kafka_protocol jangada_record_batch)
if(TARGET jangada_cjose)
  fuzz_target(provider_tokens LIBS fuzzed_tokens jangada_oidc jangada_cjose)
  fuzz_target(provider_documents LIBS jangada_oauth jangada_oidc)
endif()
fuzz_target(s3_answers LIBS jangada_s3)
fuzz_target(mirror_answers LIBS jangada_mirror_source)
fuzz_target(mirror_files LIBS jangada_mirror_source)
fuzz_target(bucket_objects LIBS fuzzed_bucket)
fuzz_target(partition_commands LIBS fuzzed_partition)

if(NOT JANGADA_FUZZ)
  jangada_test(fuzz_tests
    SOURCES declared_sizes_test.cc allocations.cc instant_broker.cc
    LIBS fuzzed_states fuzzed_controller fuzzed_groups jangada_kafka_protocol jangada_wire jangada_messages PkgConfig::JANGADA_CODECS)
endif()
