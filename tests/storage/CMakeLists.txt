# tests of storage

jangada_test(record_batch_test SOURCES record_batch/record_batch_test.cc LIBS jangada_record_batch)

jangada_test(data_folder_test SOURCES data_folder_test.cc LIBS jangada_data_folder)
jangada_test(entry_cache_test SOURCES entry_cache_test.cc LIBS jangada_storage)
jangada_test(disk_space_test SOURCES disk_space_test.cc LIBS jangada_storage jangada_record_batch)
jangada_test(rocks_compaction_test SOURCES rocks_compaction_test.cc LIBS jangada_storage rocksdb)
jangada_test(rocks_flush_pace_test SOURCES rocks_flush_pace_test.cc LIBS jangada_storage rocksdb)
jangada_test(rocks_pace_limiter_test SOURCES rocks_pace_limiter_test.cc LIBS jangada_storage rocksdb)
jangada_test(log_store_contract_test SOURCES log_store_contract_test.cc log_store_contract_disk_test.cc log_store_gone_groups_test.cc
             LIBS jangada_storage jangada_record_batch)
jangada_test(rocks_damage_test SOURCES rocks_damage_test.cc LIBS jangada_storage jangada_record_batch TIMEOUT 300)
jangada_test(rocks_known_test SOURCES rocks_known_test.cc LIBS jangada_storage jangada_record_batch rocksdb)
jangada_test(rocks_crash_test SOURCES rocks_crash_test.cc LIBS jangada_storage jangada_record_batch TIMEOUT 300)
jangada_test(mem_log_store_test SOURCES mem_log_store_test.cc LIBS jangada_storage jangada_record_batch)
jangada_test(rocks_log_store_test SOURCES rocks_log_store_test.cc LIBS jangada_storage jangada_record_batch)
jangada_test(read_errors_test SOURCES read_errors_test.cc LIBS jangada_storage jangada_record_batch rocksdb TIMEOUT 300)
jangada_test(segments_test SOURCES direct_read_buffer_test.cc frames_test.cc read_ahead_test.cc segment_store_test.cc LIBS jangada_storage jangada_record_batch rocksdb)
jangada_test(store_crash_loop_test SOURCES store_crash_loop_test.cc LIBS jangada_storage jangada_record_batch TIMEOUT 300)

# Once more in format 1, which a cluster writes until its upgrade is finalized.
foreach(test log_store_contract rocks_crash rocks_damage rocks_known read_errors)
  add_test(NAME ${test}_format1_test COMMAND ${test}_test --gtest_filter=-*/Mem.*:*OnceItRefuses*:*NoLongerAnswers
           --gtest_output=xml:${CMAKE_BINARY_DIR}/test-results/${test}_format1_test.xml)
  math(EXPR timeout "300 * ${JANGADA_TIMEOUT_FACTOR}")
  set_tests_properties(${test}_format1_test PROPERTIES ENVIRONMENT JANGADA_STORE_FORMAT=1 TIMEOUT ${timeout})
endforeach()
