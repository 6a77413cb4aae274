# The services of a node, composed. The simulator lives on them: they link no gRPC.
jangada_library(jangada_node_services
  SOURCES controller_services.cc node_services.cc identity/rollback_guard.cc peers/clock_watch.cc peers/link_watch.cc
    peers/peer_directory.cc peers/peer_dispatcher.cc peers/status_publisher.cc upkeep/copy_checker.cc upkeep/scrubber.cc
  COLD_SOURCES controller_recovery.cc adapters/local_admin.cc adapters/local_recovery.cc checks/catch_up_check.cc
    drain/drain.cc drain/stop_check.cc drain/stop_obstacle.cc identity/saved_identity.cc upkeep/damaged_store_remover.cc
    peers/cut_off_watch.cc node_services_peers.cc
    upkeep/eraser.cc upkeep/upkeep.cc identity/node_use.cc identity/second_cluster_guard.cc node_services_identity.cc
  PUBLIC jangada_backup jangada_broker jangada_data_folder jangada_dynamic_config jangada_storage
  PRIVATE jangada_log)

jangada_library(jangada_node_bucket COLD SOURCES node_bucket.cc PUBLIC jangada_config jangada_s3)

# The composition root: threads, files, ports.
jangada_library(jangada_node COLD
  SOURCES checks/footing.cc checks/option_report.cc checks/run_history.cc checks/self_check.cc identity/log_presence.cc identity/restore.cc process/allowance.cc process/health_check.cc
    kafka_listeners.cc adapters/backup_stats.cc adapters/local_letter_gate.cc adapters/local_quotas.cc adapters/local_sampler.cc adapters/unused_removal.cc adapters/local_security.cc process/memory_trimmer.cc node.cc node_cleaner.cc node_files.cc node_monitor.cc node_sizes.cc
  PUBLIC jangada_node_bucket jangada_node_services
  PRIVATE jangada_cleaner jangada_commit jangada_console jangada_grpc jangada_grpc_tls jangada_http jangada_kafka jangada_log_level jangada_messages jangada_monitoring jangada_quotas jangada_security jangada_threads jangada_peer jangada_log)

jangada_library(jangada_service_manager COLD SOURCES process/service_manager.cc PUBLIC jangada_node PRIVATE jangada_log)
jangada_library(jangada_async_logger SOURCES process/async_logger.cc PUBLIC spdlog::spdlog)

# The semaphore under Abseil's waits: nothing of ours calls it, and libabsl_synchronization must find it.
add_library(jangada_monotonic_waits INTERFACE)
if(JANGADA_REPLACE_ABSEIL_SEMAPHORE)
  add_library(jangada_abseil_semaphore OBJECT process/monotonic_waits.cc)
  target_link_libraries(jangada_abseil_semaphore PRIVATE jangada_options jangada_abseil)
  target_link_libraries(jangada_monotonic_waits INTERFACE $<TARGET_OBJECTS:jangada_abseil_semaphore> jangada_abseil)
  target_link_options(jangada_monotonic_waits INTERFACE "LINKER:--export-dynamic-symbol=AbslInternalPerThreadSem*")
endif()
# sim_canary replaces this file: tests/sim/CMakeLists.txt.
set_source_files_properties(peers/peer_directory.cc PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
