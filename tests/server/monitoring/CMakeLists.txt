# The tests of whole nodes also read pages with the raw client, and judge scrapes with these judges.
jangada_library(raw_http_client COLD SOURCES raw_client.cc)
jangada_library(metrics_judges COLD SOURCES metrics_doc.cc strict_parser.cc PUBLIC jangada_base)

jangada_test(monitoring_tests
  SOURCES exposition_test.cc families_test.cc http_server_test.cc metrics_doc_test.cc process_stats_test.cc
    readiness_test.cc
  LIBS jangada_http jangada_monitoring metrics_judges raw_http_client)
target_compile_definitions(monitoring_tests PRIVATE JANGADA_SOURCE_DIR="${CMAKE_SOURCE_DIR}")

# The alert rules and the dashboard of deploy/, judged by promtool.
jangada_python_test(alerts_test LABELS packages downloads)
