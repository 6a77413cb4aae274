# tests of server/peer: the wire and the outbox alone, then transports of one process over loopback
jangada_test(address_round_test SOURCES address_round_test.cc LIBS jangada_peer)
jangada_test(wire_test SOURCES append_frame_test.cc wire_test.cc LIBS jangada_peer jangada_proto)
jangada_test(outbox_test SOURCES outbox_test.cc LIBS jangada_peer jangada_proto)
jangada_test(peer_transport_test SOURCES peer_transport_test.cc LIBS jangada_peer jangada_proto)
jangada_test(peer_handshake_test SOURCES peer_handshake_test.cc LIBS jangada_peer jangada_proto)
jangada_test(peer_faults_test SOURCES peer_faults_test.cc LIBS jangada_peer jangada_proto)
jangada_test(peer_stream_test SOURCES peer_stream_test.cc LIBS jangada_peer jangada_proto
  PRECOMPILED jangada_grpc_test_headers)
jangada_test(peer_port_test SOURCES peer_port_test.cc LIBS jangada_peer jangada_proto)
jangada_test(peer_tls_test SOURCES peer_tls_test.cc LIBS jangada_peer jangada_grpc_tls jangada_proto jangada_cli_cert)
