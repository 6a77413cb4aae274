# A store in memory that can crash, for the tests of everything above the store.
jangada_library(jangada_mem_log_store SOURCES mem_log_store.cc PUBLIC jangada_storage PRIVATE jangada_record_batch)

# The slow ones wait for thousands of syncs.
jangada_test(storage_tests
  SOURCES cleaner/survivors_test.cc data_folder_test.cc disk/disk_space_test.cc disk/parity_file_test.cc
    disk/write_behind_test.cc entry_cache_test.cc log_store_contract_disk_test.cc log_store_contract_gaps_test.cc
    log_store_contract_test.cc log_store_gone_groups_test.cc mem_log_store_test.cc record_batch/blank_test.cc
    record_batch/record_batch_test.cc record_batch/thin_test.cc rocks/compaction_test.cc rocks/damage_test.cc
    rocks/damaged_block_test.cc rocks/database_parity_test.cc rocks/deferred_rows_test.cc rocks/erasure_test.cc
    rocks/flush_pace_test.cc rocks/frame_mending_test.cc rocks/levels_test.cc rocks/pace_limiter_test.cc rocks/read_errors_test.cc
    rocks/rewrite_test.cc rocks/rocks_log_store_test.cc rocks/segment_store_test.cc rocks/synced_mark_test.cc
    rocks/table_rebuild_test.cc rocks/tidying_test.cc rocks/version_check_test.cc segments/direct_read_buffer_test.cc
    segments/frames_test.cc segments/page_cache_window_test.cc segments/read_ahead_test.cc
  LIBS jangada_cleaner jangada_data_folder jangada_mem_log_store jangada_record_batch jangada_storage rocksdb
  SLOW *BitFlips.* *DamagedEntry.* *DatabaseWithParity.* DynamicLevels.* *Erasure*.* *FramesAfterACrash.* *ReadErrors.* *Rewrite.*
    *RocksDamage.* *RocksLogStore.* *SegmentStore.* SpanningBlock.* *TableRebuild.* *Tidying.* *WrongRow.*)

# Each of these two has a main function of its own.
jangada_test(rocks_crash_test SOURCES rocks/crash_test.cc LIBS jangada_storage jangada_record_batch LABELS slow)
jangada_test(store_crash_loop_test SOURCES rocks/store_crash_loop_test.cc LIBS jangada_storage jangada_record_batch LABELS slow)

# For rocks/kept_stores.h.
foreach(program storage_tests store_crash_loop_test)
  target_compile_definitions(${program} PRIVATE CMAKE_PROGRAM="${CMAKE_COMMAND}" KEPT_STORES="${CMAKE_CURRENT_SOURCE_DIR}/rocks/kept")
endforeach()

add_subdirectory(objects)
