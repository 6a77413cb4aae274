# Connections between nodes: the transport that server/replication/transport.h asks for, over gRPC.
# What travels between nodes, without the gRPC that carries it.
jangada_library(jangada_wire
  SOURCES address_round.cc append_frame.cc heartbeat_wire.cc outbox.cc wire.cc
  PUBLIC jangada_raft
  PRIVATE jangada_messages)

jangada_library(jangada_peer
  SOURCES peer_calls.cc peer_context.cc peer_link.cc peer_stream.cc peer_transport.cc raft_service.cc
    frame_buffer.cc unsent_limit.cc
  PUBLIC jangada_net jangada_wire
  PRIVATE jangada_grpc_tls jangada_proto jangada_threads jangada_log
  PRECOMPILED jangada_grpc_headers)
