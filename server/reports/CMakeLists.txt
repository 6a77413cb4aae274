# What a node reports of itself and of partitions; server/diagnosis draws the conclusions.
jangada_library(jangada_reports COLD
  SOURCES compaction_report.cc echo_plan.cc mirror_report.cc node_reporter.cc partition_health.cc queue_report.cc quota_report.cc
    transaction_report.cc vital_signs.cc
  PUBLIC jangada_base
  PRIVATE jangada_cluster jangada_diagnosis jangada_proto jangada_queue_messages
  PRECOMPILED jangada_grpc_headers)
