# What a node tells its operator: numbers with names, as the text of a Prometheus scrape; whether it is ready; and the pages
# that say so. Boost.Beast on Asio is header only.
jangada_library(jangada_monitoring SOURCES backup_families.cc compaction_families.cc exposition.cc families.cc fetch_families.cc group_families.cc mirror_families.cc port_families.cc process_stats.cc queue_families.cc quota_families.cc readiness.cc transaction_families.cc shard_families.cc
  PUBLIC jangada_base jangada_quotas)
jangada_library(jangada_http COLD SOURCES http_server.cc http_server_stream.cc PUBLIC jangada_base PRIVATE jangada_tls jangada_net jangada_log)
