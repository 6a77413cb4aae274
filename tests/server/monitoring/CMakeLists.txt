# The tests of whole nodes also read pages with the raw client, and judge scrapes with the strict parser.
jangada_library(raw_http_client COLD SOURCES raw_client.cc)
jangada_library(metrics_judges COLD SOURCES strict_parser.cc PUBLIC jangada_base)

jangada_test(monitoring_tests
  SOURCES exposition_test.cc families_test.cc http_server_test.cc process_stats_test.cc readiness_test.cc
  LIBS jangada_cli_cert jangada_http jangada_monitoring jangada_tls metrics_judges raw_http_client)

# The alert rules and the dashboard of deploy/, judged by promtool.
jangada_python_test(alerts_test LABELS packages downloads)
