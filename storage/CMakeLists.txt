# Record batches: pure, nothing of RocksDB.
find_package(PkgConfig REQUIRED)
pkg_check_modules(JANGADA_CODECS REQUIRED IMPORTED_TARGET GLOBAL liblz4 libzstd zlib)
find_package(Snappy CONFIG REQUIRED GLOBAL)
jangada_library(jangada_record_batch
  SOURCES record_batch/blank.cc record_batch/builder.cc record_batch/codec.cc record_batch/imported.cc record_batch/marker.cc
    record_batch/patch.cc record_batch/record_batch.cc record_batch/records.cc record_batch/repack.cc record_batch/thin.cc
  PUBLIC jangada_base
  PRIVATE PkgConfig::JANGADA_CODECS Snappy::snappy)

if(JANGADA_CLIENT_ONLY)
  return()
endif()

# Plain files, for the store and for the data folder.
jangada_library(jangada_files SOURCES disk/open_file.cc disk/read_file.cc PUBLIC jangada_base)

# The store. RocksDB stays in rocks/.
find_package(RocksDB REQUIRED)
jangada_library(jangada_storage
  SOURCES checkpoint.cc damage_table.cc entry_cache.cc markers.cc timestamps.cc
    disk/ballast.cc disk/disk_room.cc disk/disk_space.cc disk/parity_file.cc disk/write_behind.cc disk/zero_range.cc
    segments/direct_read_buffer.cc segments/frame.cc segments/frame_mending.cc segments/frame_replay.cc
    segments/frame_writer.cc segments/page_cache_window.cc segments/segment_files.cc
    rocks/db/claiming_env.cc rocks/db/database_parity.cc rocks/db/deferred_rows.cc rocks/db/families.cc
    rocks/db/flush_pace.cc rocks/db/manifest_check.cc rocks/db/manifest_copy.cc rocks/db/mending_iterator.cc rocks/db/row_batch_check.cc
    rocks/db/pace_limiter.cc rocks/db/rocks_db.cc rocks/db/rocks_logger.cc rocks/db/rows.cc rocks/db/segment_rows.cc rocks/db/sizes.cc rocks/db/synced_mark.cc
    rocks/entries/aborted_rows.cc rocks/entries/entry_checker.cc rocks/entries/group_log.cc rocks/entries/payload_reader.cc
    rocks/entries/rocks_reader.cc rocks/entries/row_encoder.cc rocks/entries/damaged_block.cc
    rocks/entries/log_rewriter.cc rocks/entries/row_cursor.cc rocks/entries/stretch_window.cc
    rocks/load.cc rocks/log_syncer.cc rocks/replacer.cc rocks/rocks_log_store.cc rocks/segment_log.cc
    rocks/store_files.cc rocks/store_reads.cc rocks/table_rebuild.cc rocks/version_check.cc
    rocks/syncer/damage_recorder.cc rocks/syncer/frame_committer.cc rocks/syncer/log_batch.cc
    rocks/syncer/space_admission.cc rocks/syncer/submission_queue.cc rocks/syncer/sync_scheduler.cc
    rocks/space/damaged_stores.cc rocks/space/deleted_keys.cc rocks/space/entry_mover.cc rocks/space/segment_census.cc
    rocks/space/segment_eraser.cc rocks/space/segment_reclaimer.cc rocks/space/segment_tidier.cc
    rocks/space/space_reclaimer.cc rocks/space/store_erasure.cc rocks/space/table_eraser.cc
  PUBLIC jangada_files jangada_raft jangada_thread_executor
  PRIVATE jangada_record_batch RocksDB::rocksdb-shared jangada_log)

# Compaction of one log, over any LogStore.
find_package(OpenSSL 3 REQUIRED COMPONENTS Crypto)
jangada_library(jangada_cleaner
  SOURCES cleaner/cleaned_entries.cc cleaner/cleaner.cc cleaner/cleaning_pass.cc cleaner/entry_rewriter.cc
    cleaner/folder_scratch.cc cleaner/key_hasher.cc cleaner/key_scan.cc cleaner/survivors.cc
  PUBLIC jangada_storage
  PRIVATE jangada_record_batch OpenSSL::Crypto)

# Whose folder it is: identity, lock, format version.
jangada_library(jangada_data_folder COLD SOURCES data_folder.cc PUBLIC jangada_base jangada_files PRIVATE jangada_log)

# A bucket of S3. Its address is a library of its own, since the options' checks need nothing else.
find_package(pugixml REQUIRED)
jangada_library(jangada_s3_address COLD SOURCES objects/s3_address.cc PUBLIC jangada_base PRIVATE jangada_oauth)
jangada_library(jangada_s3
  SOURCES objects/credential_cache.cc objects/credential_sources.cc objects/credentials_file.cc objects/http_loop.cc
    objects/request_slots.cc objects/s3_client.cc objects/s3_documents.cc objects/s3_errors.cc objects/s3_operations.cc
    objects/s3_probe.cc objects/s3_signer.cc objects/s3_store.cc objects/s3_upload.cc
  PUBLIC jangada_s3_address
  PRIVATE jangada_oauth CURL::libcurl nlohmann_json::nlohmann_json OpenSSL::Crypto pugixml::pugixml Threads::Threads)
