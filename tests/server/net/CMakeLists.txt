# A listening end with nothing behind it.
jangada_test(net_tests
  SOURCES connection_acceptor_test.cc connection_table_test.cc dead_peer_detector_test.cc first_bytes_test.cc
    open_handshakes_test.cc tls_context_test.cc
  LIBS jangada_net jangada_tls)
