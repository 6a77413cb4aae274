# What all listeners ask of their sockets, and the listening end of the two gRPC ports: see connection_acceptor.h.
jangada_library(jangada_net
  SOURCES connection_acceptor.cc first_bytes.cc sockets.cc vanish_watch.cc
  PUBLIC jangada_base
  PRIVATE jangada_log)

# TLS: its records, the node's certificate, and what gRPC makes of both.
jangada_library(jangada_tls_records
  SOURCES tls_record_layer.cc tls_traffic_key.cc
  PUBLIC jangada_base OpenSSL::SSL)
jangada_library(jangada_tls
  SOURCES tls_context.cc
  PUBLIC jangada_x509 jangada_tls_records
  PRIVATE jangada_log jangada_thread_executor)
jangada_library(jangada_grpc_tls
  SOURCES grpc_handshaker.cc grpc_port.cc grpc_protector.cc grpc_tls.cc grpc_window_updates.cc
  PUBLIC jangada_net jangada_tls
  PRIVATE jangada_proto jangada_log jangada_thread_executor
  PRECOMPILED jangada_grpc_headers)
# In another version of gRPC the function of the same name may have a larger argument.
find_package(PkgConfig REQUIRED)
pkg_check_modules(KNOWN_GRPC QUIET grpc=29.0.0)
if(KNOWN_GRPC_FOUND)
  set_source_files_properties(grpc_window_updates.cc PROPERTIES COMPILE_DEFINITIONS JANGADA_KNOWN_GRPC)
endif()
