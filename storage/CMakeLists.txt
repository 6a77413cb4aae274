# Record batches: pure, nothing of RocksDB.
find_package(PkgConfig REQUIRED)
pkg_check_modules(JANGADA_CODECS REQUIRED IMPORTED_TARGET GLOBAL liblz4 libzstd zlib)
jangada_library(jangada_record_batch
  SOURCES record_batch/builder.cc record_batch/codec.cc record_batch/record_batch.cc record_batch/records.cc
  PUBLIC jangada_base
  PRIVATE PkgConfig::JANGADA_CODECS snappy)

if(NOT PROJECT_IS_TOP_LEVEL)
  return()  # another project takes the client library only
endif()

# The stores. RocksDB stays behind rocks_*.cc, group_writer and log_writer.
find_package(RocksDB REQUIRED)
jangada_library(jangada_storage
  SOURCES ballast.cc checkpoint.cc disk_space.cc entry_cache.cc group_log.cc group_writer.cc log_writer.cc manifest_check.cc mem_log_store.cc
          rocks_db.cc rocks_flush_pace.cc rocks_known.cc rocks_load.cc rocks_log_store.cc rocks_pace_limiter.cc
          rocks_reader.cc rocks_rows.cc rocks_sizes.cc space_reclaimer.cc
          rocks_segment_log.cc rocks_segment_reclaimer.cc rocks_segment_rows.cc
          segments/direct_read_buffer.cc segments/frame.cc segments/frame_replay.cc segments/frame_writer.cc segments/payload_reader.cc segments/segment_files.cc
          synced_mark.cc timestamps.cc
  PUBLIC jangada_raft jangada_thread_executor
  PRIVATE jangada_record_batch RocksDB::rocksdb-shared jangada_log)

# Whose folder it is: identity, lock, format version.
jangada_library(jangada_data_folder SOURCES data_folder.cc PUBLIC jangada_base)
