# The services of a node, composed. The simulator lives on them: they link no gRPC.
jangada_library(jangada_node_services
  SOURCES clock_watch.cc controller_recovery.cc controller_services.cc drain.cc local_admin.cc local_recovery.cc node_services.cc
    peer_directory.cc peer_dispatcher.cc rollback_guard.cc saved_identity.cc status_publisher.cc stop_check.cc stop_obstacle.cc
  PUBLIC jangada_broker jangada_data_folder jangada_dynamic_config jangada_storage
  PRIVATE jangada_log)

# The composition root: threads, files, ports.
jangada_library(jangada_node
  SOURCES kafka_listeners.cc local_sampler.cc local_security.cc memory_trimmer.cc node.cc node_monitor.cc
  PUBLIC jangada_node_services
  PRIVATE jangada_console jangada_grpc jangada_grpc_tls jangada_http jangada_kafka jangada_log_level jangada_monitoring jangada_security jangada_threads jangada_peer jangada_log)

jangada_library(jangada_service_manager SOURCES service_manager.cc PUBLIC jangada_node PRIVATE jangada_log systemd)
jangada_library(jangada_side_log SOURCES side_log.cc PUBLIC spdlog::spdlog)

# The semaphore under Abseil's waits: nothing of ours calls it, and libabsl_synchronization must find it.
find_package(PkgConfig REQUIRED)
pkg_check_modules(JANGADA_ABSL_SYNC REQUIRED IMPORTED_TARGET GLOBAL absl_synchronization)
jangada_library(jangada_monotonic_waits SOURCES monotonic_waits.cc PRIVATE PkgConfig::JANGADA_ABSL_SYNC)
foreach(symbol AbslInternalPerThreadSemPost_debian3 AbslInternalPerThreadSemWait_debian3)
  target_link_options(jangada_monotonic_waits INTERFACE LINKER:-u,${symbol} LINKER:--export-dynamic-symbol=${symbol})
endforeach()
