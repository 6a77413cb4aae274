# What all listeners ask of their sockets, and the listening end of the two gRPC ports: see connection_acceptor.h.
jangada_library(jangada_net
  SOURCES connection_acceptor.cc connection_table.cc first_bytes.cc open_handshakes.cc sockets.cc dead_peer_detector.cc
  PUBLIC jangada_base
  PRIVATE jangada_log)

# TLS: the node's certificate, and what gRPC makes of it.
jangada_library(jangada_tls
  SOURCES listener_probe.cc tls_context.cc
  PUBLIC jangada_x509 OpenSSL::SSL
  PRIVATE jangada_log jangada_thread_executor)
jangada_library(jangada_grpc_tls
  SOURCES grpc_log.cc grpc_port.cc grpc_tls.cc
  PUBLIC jangada_net jangada_tls
  PRIVATE jangada_abseil jangada_proto jangada_log
  PRECOMPILED jangada_grpc_headers)
