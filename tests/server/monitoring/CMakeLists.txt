# The raw client is also what the tests of whole nodes read pages with.
add_library(raw_http_client STATIC raw_client.cc)
target_link_libraries(raw_http_client PRIVATE jangada_options)
target_include_directories(raw_http_client PUBLIC ${CMAKE_SOURCE_DIR})
jangada_test(http_server_test SOURCES http_server_test.cc LIBS jangada_http raw_http_client)

# What the tests of whole nodes judge a scrape with, too.
add_library(metrics_judges STATIC metrics_doc.cc strict_parser.cc)
target_link_libraries(metrics_judges PUBLIC jangada_base PRIVATE jangada_options)
jangada_test(metrics_test
  SOURCES exposition_test.cc families_test.cc metrics_doc_test.cc process_stats_test.cc readiness_test.cc
  LIBS jangada_monitoring metrics_judges)
target_compile_definitions(metrics_test PRIVATE JANGADA_SOURCE_DIR="${CMAKE_SOURCE_DIR}")

# The alert rules and the dashboard of deploy/, judged by promtool, which the test fetches the first time.
jangada_python_test(alerts_test TIMEOUT 300 LABELS packages)
