# The gRPC services: see grpc_server.h.
jangada_library(jangada_grpc
  SOURCES
    maintenance_service.cc
    admin_service.cc arguments.cc call_meter.cc call_scope.cc consume_call.cc convert.cc cursor.cc describe_partitions.cc
    group_arguments.cc group_convert.cc group_errors.cc group_lag.cc group_lag_watch.cc group_member.cc group_service.cc group_stream.cc
    grpc_server.cc log_service.cc node_admin.cc partition_health.cc produce_stream.cc recovery_service.cc status_map.cc timer.cc
    node_reporter.cc status_service.cc
    access/field_path.cc access/gate.cc access/rpc_rules.cc auth_service.cc
    forwarding/forwarded_member.cc forwarding/forwarding_broker.cc forwarding/peers.cc forwarding/produce_queue.cc
    forwarding/remote_leader.cc forwarding/retry.cc
    cluster_config_service.cc security_service.cc trash_service.cc
  PUBLIC jangada_base
  PRIVATE jangada_grpc_tls jangada_security jangada_consumer_protocol jangada_net jangada_log_level jangada_cluster jangada_diagnosis jangada_proto jangada_record_batch grpc++_reflection jangada_log
  PRECOMPILED jangada_grpc_headers)
