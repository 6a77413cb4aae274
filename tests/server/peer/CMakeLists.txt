# The wire and the outbox alone, and transports of one process over loopback.
jangada_test(peer_tests
  SOURCES address_round_test.cc append_frame_test.cc outbox_test.cc peer_faults_test.cc peer_handshake_test.cc
    peer_port_test.cc peer_stream_test.cc peer_tls_test.cc peer_transport_test.cc wire_test.cc
  LIBS jangada_cli_cert jangada_grpc_tls jangada_peer jangada_proto
  PRECOMPILED jangada_grpc_test_headers)
