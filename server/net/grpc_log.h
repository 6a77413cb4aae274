// gRPC's own lines go into the node's log, at a bounded rate. By itself it prints a line on stderr
// for every handshake that fails. Any thread.
#pragma once

namespace jangada::server {

/// Idempotent.
void TakeOverGrpcLog();

}  // namespace jangada::server
