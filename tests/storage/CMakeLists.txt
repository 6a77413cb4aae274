# A store in memory that can crash, for the tests of everything above the store.
jangada_library(jangada_mem_log_store SOURCES mem_log_store.cc PUBLIC jangada_storage PRIVATE jangada_record_batch)

jangada_test(record_batch_test SOURCES record_batch/blank_test.cc record_batch/record_batch_test.cc record_batch/thin_test.cc LIBS jangada_record_batch)

jangada_test(survivors_test SOURCES cleaner/survivors_test.cc LIBS jangada_cleaner)
jangada_test(data_folder_test SOURCES data_folder_test.cc LIBS jangada_data_folder)
jangada_test(entry_cache_test SOURCES entry_cache_test.cc LIBS jangada_storage)
jangada_test(disk_space_test SOURCES disk/disk_space_test.cc disk/write_behind_test.cc LIBS jangada_storage jangada_record_batch)
jangada_test(rocks_compaction_test SOURCES rocks/compaction_test.cc LIBS jangada_storage rocksdb)
jangada_test(rocks_deferred_rows_test SOURCES rocks/deferred_rows_test.cc LIBS jangada_storage rocksdb)
jangada_test(rocks_flush_pace_test SOURCES rocks/flush_pace_test.cc LIBS jangada_storage rocksdb)
jangada_test(rocks_pace_limiter_test SOURCES rocks/pace_limiter_test.cc LIBS jangada_storage rocksdb)
jangada_test(log_store_contract_test SOURCES log_store_contract_test.cc log_store_contract_disk_test.cc log_store_gone_groups_test.cc
             log_store_contract_gaps_test.cc
             LIBS jangada_mem_log_store jangada_record_batch)
jangada_test(rocks_damage_test SOURCES rocks/damage_test.cc rocks/synced_mark_test.cc LIBS jangada_storage jangada_record_batch TIMEOUT 300)
jangada_test(rocks_table_rebuild_test SOURCES rocks/damaged_block_test.cc rocks/table_rebuild_test.cc LIBS jangada_storage jangada_record_batch rocksdb)
jangada_test(parity_test SOURCES disk/parity_file_test.cc rocks/database_parity_test.cc rocks/frame_mending_test.cc LIBS jangada_storage jangada_record_batch rocksdb TIMEOUT 300)
jangada_test(rocks_version_check_test SOURCES rocks/version_check_test.cc LIBS jangada_storage jangada_record_batch rocksdb)
set(rocks_crash_launcher ${CMAKE_CURRENT_SOURCE_DIR}/with_own_mounts.sh)
jangada_test(rocks_crash_test SOURCES rocks/crash_test.cc LIBS jangada_storage jangada_record_batch TIMEOUT 300
  LAUNCHER ${rocks_crash_launcher})
jangada_test(mem_log_store_test SOURCES mem_log_store_test.cc LIBS jangada_mem_log_store jangada_record_batch)
jangada_test(rocks_log_store_test SOURCES rocks/rocks_log_store_test.cc LIBS jangada_storage jangada_record_batch)
jangada_test(read_errors_test SOURCES rocks/read_errors_test.cc LIBS jangada_storage jangada_record_batch rocksdb TIMEOUT 300)
jangada_test(segments_test SOURCES segments/direct_read_buffer_test.cc segments/frames_test.cc segments/page_cache_window_test.cc segments/read_ahead_test.cc rocks/segment_store_test.cc LIBS jangada_storage jangada_record_batch rocksdb)
jangada_test(rocks_space_test SOURCES rocks/erasure_test.cc rocks/rewrite_test.cc rocks/tidying_test.cc LIBS jangada_storage jangada_record_batch rocksdb TIMEOUT 300)
jangada_test(store_crash_loop_test SOURCES rocks/store_crash_loop_test.cc LIBS jangada_storage jangada_record_batch TIMEOUT 300)

# It starts the stand-in for S3, which is Python. scripts/interop.sh runs its tests S3Server* against real servers.
jangada_test(s3_test
  SOURCES objects/object_store_contract_test.cc objects/s3_credentials_test.cc objects/s3_faults_test.cc objects/s3_parts_test.cc
    objects/s3_server_test.cc objects/s3_under_test.cc
  LIBS jangada_s3 nlohmann_json::nlohmann_json TIMEOUT 300)
target_compile_definitions(s3_test PRIVATE JANGADA_SOURCE_DIR="${CMAKE_SOURCE_DIR}")

# Once more in format 1, which a cluster writes until its upgrade is finalized.
foreach(test log_store_contract rocks_crash rocks_damage rocks_version_check read_errors)
  add_test(NAME ${test}_format1_test COMMAND ${${test}_launcher} $<TARGET_FILE:${test}_test>
           --gtest_filter=-*/Mem.*:*OnceItRefuses*:*NoLongerAnswers
           --gtest_output=xml:${CMAKE_BINARY_DIR}/test-results/${test}_format1_test.xml)
  math(EXPR timeout "300 * ${JANGADA_TIMEOUT_FACTOR}")
  set_tests_properties(${test}_format1_test PROPERTIES ENVIRONMENT JANGADA_STORE_FORMAT=1 TIMEOUT ${timeout} COST 300)
endforeach()

# They wait for thousands of syncs: scripts/test.sh --quick leaves them out.
set_tests_properties(rocks_log_store_test rocks_damage_test rocks_crash_test read_errors_test segments_test store_crash_loop_test
  parity_test rocks_space_test log_store_contract_format1_test rocks_crash_format1_test rocks_damage_format1_test read_errors_format1_test PROPERTIES LABELS slow)
